// The rules of a comparison, on builds whose results are scripted.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { AcceptedDifference } from "./accepted.ts";
import { type Build, compareBuilds } from "./comparison.ts";
import { type CellResult, type Outcome, type Problem, regressions } from "./outcome.ts";
import { report } from "./report.ts";
import { matches, type Row } from "./row.ts";

const outcome = (durationMs: number, ...problems: Problem[]): Outcome => ({ durationMs, problems });
const OK = outcome(100);
const SLOW = outcome(5000);
const EXIT = outcome(100, { kind: "exit" });
const sending = (messages: number): Outcome => ({ ...OK, costs: { messages } });
const error = (subject: string) => outcome(100, { kind: "error", subject });

const ROW: Row = {
  name: "members/server/low-disk",
  operations: ["put", "backup"],
  inapplicable: [],
  isSimulated: false,
  tolerance: { factor: 1.5, marginMs: 2000 },
  run: () => assert.fail(),
};

/** Returns the result of the operation "backup". The other operation always succeeds. */
type Script = (round: number, operations: readonly string[]) => Outcome | CellResult;

async function compare(earlier: Script, later: Script, accepted: readonly AcceptedDifference[] = []) {
  const build = (version: string, script: Script): Build => ({
    name: version,
    version,
    async run(_, operations, round) {
      const result = script(round, operations);
      return { put: { outcomes: [OK] }, backup: "problems" in result ? { outcomes: [result] } : result };
    },
  });
  const options = { candidate: build("2.0.0", later), baselines: [build("1.0.0", earlier)], jobs: 2 };
  const findings = await compareBuilds([{ row: ROW, operations: ROW.operations }], options);
  return report(findings, { accepted, inapplicable: [], command: "compare", listsAll: false });
}

const succeeds = () => OK;
const exits = () => EXIT;

test("new problems and higher costs are regressions, but improvements and outliers are not", () => {
  const missing = (...names: string[]) =>
    outcome(1, ...names.map((subject): Problem => ({ kind: "missing file", subject })));
  const cases: [earlier: Outcome[], later: Outcome[], expected: string[]][] = [
    [[OK], [EXIT], ["exit"]],
    [[EXIT], [EXIT], []],
    [[EXIT], [error("A")], []],
    [[error("A")], [error("B")], ["error (B)"]],
    [[missing("a")], [missing("a", "b")], ["missing file (b)"]],
    [[OK, OK, OK], [OK, OK, EXIT], ["exit"]],
    [[OK, OK, EXIT], [OK, EXIT, EXIT], []],
    [[OK, OK, EXIT], [EXIT, EXIT, EXIT], ["exit"]],
    [[OK], [outcome(2000)], []],
    [[error("A")], [SLOW], []],
    [[OK, OK, OK], [OK, OK, SLOW], []],
    [[OK, OK, SLOW], [OK, SLOW, SLOW], ["slower"]],
    [[sending(100)], [sending(150)], []],
    [[sending(100)], [sending(151)], ["more messages"]],
  ];
  for (const [earlier, later, expected] of cases)
    assert.deepEqual(regressions({ earlier, later }, ROW.tolerance), expected, JSON.stringify({ earlier, later }));
});

test("a repeated difference fails the comparison, with a command for its cell", async () => {
  const { status, text } = await compare(succeeds, exits);
  assert.equal(status, 1);
  assert.match(text, /repeat: compare 1\.0\.0 --only members\/server\/low-disk\/backup$/m);
});

test("a difference that needs an earlier operation is reported with a command for its row", async () => {
  const { text } = await compare(succeeds, (_, operations) => (operations.includes("put") ? EXIT : OK));
  assert.match(text, /repeat: compare 1\.0\.0 --only members\/server\/low-disk$/m);
});

test("a difference that is missing from one repetition is only counted", async () => {
  for (const passingRound of [1, 2]) {
    const { status, text } = await compare(succeeds, (round) => (round === passingRound ? OK : EXIT));
    assert.equal(status, 0);
    assert.match(text, /^2 comparisons: 0 worse.*including 1 with a difference that did not repeat/);
  }
});

test("a cached duration is not a regression if the control is equally slow now", async () => {
  assert.equal(
    (
      await compare(
        (round) => (round === 0 ? OK : SLOW),
        () => SLOW,
      )
    ).status,
    0,
  );
  assert.equal((await compare(succeeds, () => SLOW)).status, 1);
});

test("a cell that cannot run never passes", async () => {
  const cannotRun = () => ({ notRun: "needs root" });
  assert.equal((await compare(succeeds, cannotRun)).status, 1);
  assert.equal((await compare(cannotRun, succeeds)).status, 2);
  const { status, text } = await compare(cannotRun, cannotRun);
  assert.equal(status, 2);
  assert.match(text, /needs root\n {2}members\/server\/low-disk\/backup/);
});

test("an accepted difference covers only its releases, cells and regressions", async () => {
  const entry = { comparedWith: ["1.0.0"], cells: "backup", regressions: ["exit"], reason: "A decision." };
  const { status, text } = await compare(succeeds, exits, [entry]);
  assert.equal(status, 0);
  assert.match(text, /^Accepted: A decision\.\n {2}members\/server\/low-disk\/backup/);
  for (const change of [{ comparedWith: ["0.9.0"] }, { cells: "put" }, { regressions: ["slower"] }])
    assert.equal((await compare(succeeds, exits, [{ ...entry, ...change }])).status, 1);
  const alsoLosesData = () => outcome(1, { kind: "exit" }, { kind: "missing data" });
  assert.equal((await compare(succeeds, alsoLosesData, [entry])).status, 1);
});

test("a filter matches whole parts of a cell's name", () => {
  const cell = "members/server/low-disk/go-client";
  for (const filter of [cell, "*", "members", "server/low-*", "{put,go-client}"])
    assert.ok(matches(cell, filter), filter);
  for (const filter of ["client", "low", "members/low-disk"]) assert.ok(!matches(cell, filter), filter);
});
