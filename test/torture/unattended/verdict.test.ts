// Tests that the checks of the unattended operation test detect injected violations.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { ROOT } from "../../support/repository.ts";
import { levelViolations } from "./levels.ts";
import { CHART_FLAGS } from "./pod.ts";
import { counterFault } from "./writers.ts";

const MIB = 1024 * 1024;

test("counterFault accepts an unexpected increment only after a write with an unknown outcome", () => {
  assert.equal(counterFault({ known: 7, isInDoubt: true }, 8), undefined);
  assert.match(counterFault({ known: 7, isInDoubt: true }, 6) ?? "", /is lost/);
  assert.match(counterFault({ known: 7, isInDoubt: true }, 9) ?? "", /not written/);
  assert.match(counterFault({ known: 7, isInDoubt: false }, 8) ?? "", /not written/);
});

test("after a restore, counterFault accepts the loss of only those writes that followed the snapshot", () => {
  const counter = { known: 7, isInDoubt: true, restored: 4 };
  for (const stored of [4, 6, 8]) assert.equal(counterFault(counter, stored), undefined);
  assert.match(counterFault(counter, 3) ?? "", /is lost/);
  assert.match(counterFault(counter, 9) ?? "", /not written/);
});

test("levelViolations accepts sawtooth memory usage, but reports a leak or a spike", () => {
  const judge = (mibAt: (at: number) => number): string => {
    const levels = Array.from({ length: 90 }, (_, at) => ({ memory: mibAt(at) * MIB, disk: 50 * MIB }));
    return levelViolations(levels, MIB).join();
  };
  assert.equal(
    judge((at) => 100 + 5 * (at % 10)),
    "",
  );
  assert.match(
    judge((at) => 2.5 * at),
    /memory grew/,
  );
  assert.match(
    judge((at) => (at === 5 ? 300 : 100)),
    /memory reached 300 MiB/,
  );
});

test("the simulated pods use the same flags as the Helm chart", () => {
  const template = readFileSync(path.join(ROOT, "deploy/chart/templates/_member.tpl"), "utf8");
  for (const flag of CHART_FLAGS) assert.ok(template.includes(flag.replace(/=if-new$/, "")), flag);
});
