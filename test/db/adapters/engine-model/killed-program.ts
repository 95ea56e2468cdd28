// Uses the engine and reports its progress until it is killed. The argument is a KillPlan in JSON.
import { once } from "node:events";
import { writeSync } from "node:fs";
import { setImmediate as nextIteration } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { Prng } from "../../../../src/base/index.ts";
import type { KillPlan, Progress } from "./kills.ts";
import { Model } from "./model.ts";
import { RandomWrites } from "./random-writes.ts";
import { type DiskEngine, openEngine } from "./trial.ts";

const STDOUT = 1;

const { directory, seed, round, operation }: KillPlan = JSON.parse(process.argv[2] ?? "");
const random = new Prng(`${seed}/kill/${round}/${operation}`);
const progress: Progress = {
  startedCommits: 0,
  flushedCommits: 0,
  defragmentations: 0,
  isOpening: false,
  isDefragmenting: false,
};
const trigger = new Int32Array(new SharedArrayBuffer(4));
const delayMs = random.float() * random.pick(operation === "defragment" ? [15, 200, 600] : [3, 15, 60, 200]);

await once(new Worker(new URL("./kill-thread.ts", import.meta.url), { workerData: { trigger, delayMs } }), "message");
await (operation === "open" ? openRepeatedly() : write());

async function openRepeatedly(): Promise<void> {
  for (;;) {
    report({ isOpening: true });
    scheduleKill();
    const { engines } = openEngine(directory);
    report({ isOpening: false });
    await engines.close();
  }
}

async function write(): Promise<void> {
  const { engines, engine } = openEngine(directory);
  const source = new RandomWrites(Model.copyOf(engine), { seed, round });
  for (let left = random.integer({ from: 1, to: 25 }); left > 0; left--) await commitNext(engine, source);
  scheduleKill();
  if (operation === "close") {
    await engines.close();
    return report({ flushedCommits: engine.commits });
  }
  for (;;) {
    if (operation === "defragment" && !progress.isDefragmenting) void defragment(engine);
    await commitNext(engine, source);
  }
}

async function commitNext(engine: DiskEngine, source: RandomWrites): Promise<void> {
  report({ startedCommits: engine.commits + 1 });
  engine.commit(source.nextCommit());
  if (random.chance(0.03)) engine.view(); // an open view delays the engine's cleanup, which leaves more to recover
  await (random.chance(0.4) ? engine.flushed() : nextIteration());
  report({ flushedCommits: engine.flushedCommits });
}

async function defragment(engine: DiskEngine): Promise<void> {
  report({ isDefragmenting: true, defragmentations: progress.defragmentations + 1 });
  await engine.defragment();
  report({ isDefragmenting: false });
}

/** Only the first call has an effect. */
function scheduleKill(): void {
  if (Atomics.exchange(trigger, 0, 1) === 0) Atomics.notify(trigger, 0);
}

function report(change: Partial<Progress>): void {
  writeSync(STDOUT, `${JSON.stringify(Object.assign(progress, change))}\n`);
}
