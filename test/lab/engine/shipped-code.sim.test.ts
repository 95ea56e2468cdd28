// The production transport and startup code run in simulations, so they must do all I/O through injected interfaces.
import assert from "node:assert/strict";
import { createHook } from "node:async_hooks";
import { test } from "node:test";
import { currentIncarnation } from "../../../src/lab/engine/index.ts";
import { RunTimeline } from "../../../src/lab/engine/timeline.ts";
import { simulateJoinSeed } from "../../../src/lab/join/index.ts";
import { generateJoinPlan } from "../../../src/lab/join/plan.ts";
import { heapBytes } from "../../support/heap.ts";

/** Node's resources that involve no clock, socket, file or thread. */
const HARMLESS = /^(PROMISE|TickObject|Microtask|Incarnation|HTTPINCOMINGMESSAGE|STREAM_END_OF_STREAM)$/;

function firstSeed({ isAuto }: { isAuto: boolean }): string {
  for (let seed = 1; ; seed++)
    if (generateJoinPlan(new RunTimeline(`${seed}`, undefined).random("plan"), 3).isAuto === isAuto) return `${seed}`;
}

for (const isAuto of [true, false]) {
  test(`simulated ${isAuto ? "automatic" : "static"} bootstrap is repeatable, with no real I/O or leaks`, async () => {
    const real = new Set<string>();
    const processes: WeakRef<object>[] = [];
    const hook = createHook({
      init(_, type) {
        const incarnation = currentIncarnation();
        if (incarnation === undefined) return;
        if (type === "Incarnation") processes.push(new WeakRef(incarnation));
        if (!HARMLESS.test(type)) real.add(type);
      },
    }).enable();
    const seed = firstSeed({ isAuto });
    const first = await simulateJoinSeed(seed, { size: 3 }).finally(() => hook.disable());
    assert.equal(first.violation, undefined, `replay: keelson simulate --system join --replicas 3 --seed ${seed}`);
    assert.deepEqual([...real], []);

    const messages = new Set<string>();
    const second = await simulateJoinSeed(seed, {
      size: 3,
      trace: (event) => event.type === "deliver" && messages.add(event.message),
    });
    assert.equal(second.traceHash, first.traceHash);
    for (const label of ["GET /members", "handshake", "ping", "AppendEntries"]) assert.ok(messages.has(label), label);

    heapBytes();
    assert.ok(processes.length > 0);
    assert.equal(processes.filter((process) => process.deref() !== undefined).length, 0);
  });
}

test("a simulation loads no native addon", () => {
  const { sharedObjects } = process.report.getReport() as { sharedObjects: string[] };
  assert.deepEqual(
    sharedObjects.filter((file) => file.endsWith(".node")),
    [],
  );
});
