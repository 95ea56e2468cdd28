// The general workload: random commits, reads, views and defragmentations, followed by kills and the engine's removal.
import assert from "node:assert/strict";
import { setImmediate as nextIteration } from "node:timers/promises";
import { Prng } from "../../../../src/base/index.ts";
import { killWhileOpening, killWhileWriting } from "./kills.ts";
import { assertSameState, Model } from "./model.ts";
import { CheckedView, ReadChecker } from "./random-reads.ts";
import { RandomWrites } from "./random-writes.ts";
import { checkReopen, commit, ENGINE_NAME, openEngine, type Trial } from "./trial.ts";

const PENDING_COMMITS_MAX = 20;

export async function mixedWorkload(trial: Trial): Promise<void> {
  const killsDuringCreation = new Prng(`${trial.seed}/creation`).chance(0.25);
  if (killsDuringCreation) killWhileOpening(trial, 0);
  // The clean rounds come first, because the state after a kill depends on timing and may differ in a replay.
  for (const round of [1, 2]) await commitAndRead(trial, round);
  for (const round of [3, 4]) await killWhileWriting(trial, round);
  await commitInReadOnlyMode(trial, 5);
  await removeWithOpenView(trial, 6);
}

async function commitAndRead(trial: Trial, round: number): Promise<void> {
  const { seed, model } = trial;
  const random = new Prng(`${seed}/steps/${round}`);
  const commits = random.integer({ from: 20, to: 100 });
  const flushChance = random.pick([0.1, 0.5, 1]);
  const defragmentChance = random.pick([0, 0.03, 0.1]);
  const viewsMax = random.pick([0, 1, 4, 4]);
  const source = new RandomWrites(model, { seed, round });
  const { engines, engine } = openEngine(trial.directory);
  const views = new Set<CheckedView>();
  let defragmenting: Promise<void> | undefined;

  for (let count = 1; count <= commits; count++) {
    const flushedBefore = engine.flushedCommits;
    const writes = source.nextCommit();
    commit(trial, engine, writes);
    if (random.chance(defragmentChance)) {
      await defragmenting;
      defragmenting = engine.defragment();
      trial.totals.defragmentations++;
    }
    if (random.chance(0.5)) await nextIteration();

    const checker = new ReadChecker(`round ${round}, commit ${count}`, engine, model);
    checker.checkRandomReads(random);
    const sample = random.shuffle(writes).slice(0, 10);
    for (const { table, key } of sample) checker.checkGet(table, key);
    if (views.size < viewsMax && random.chance(0.2)) views.add(new CheckedView(engine, model, random));
    readOrCloseViews(views, random);

    if (random.chance(flushChance) || count % PENDING_COMMITS_MAX === 0) {
      await engine.flushed();
      assert.equal(engine.flushedCommits, count, "flushed() waits for every commit");
      for (const { table, key } of sample) checker.checkGet(table, key);
    }
    assert.equal(engine.commits, count);
    assert.ok(engine.flushedCommits >= flushedBefore, "flushedCommits never decreases");
    assert.ok(engine.flushedCommits <= count, "flushedCommits never exceeds commits");
  }

  assertSameState(`at the end of round ${round}`, engine, model);
  // Closing the engine must cope with any remaining views, pending commits and defragmentation.
  for (const view of views) if (random.chance(0.7)) view.checkAndClose();
  await Promise.all([engines.close(), defragmenting]);
  await checkReopen(trial);
}

function readOrCloseViews(views: Set<CheckedView>, random: Prng): void {
  for (const view of views) {
    if (random.chance(0.3)) view.continueReading();
    if (random.chance(0.05)) {
      view.checkAndClose();
      views.delete(view);
    }
  }
}

/** The commits of a read-only engine are visible until it is closed, and never reach the disk. */
async function commitInReadOnlyMode(trial: Trial, round: number): Promise<void> {
  const model = Model.copyOf(trial.model);
  const { engines, engine } = openEngine(trial.directory, { isReadOnly: true });
  commit({ ...trial, model }, engine, new RandomWrites(model, { seed: trial.seed, round }).nextCommit());
  assertSameState("after a commit in read-only mode", engine, model);
  await engines.close();
  await checkReopen(trial);
}

async function removeWithOpenView(trial: Trial, round: number): Promise<void> {
  const { seed, model } = trial;
  const random = new Prng(`${seed}/steps/${round}`);
  const source = new RandomWrites(model, { seed, round });
  const { engines, engine } = openEngine(trial.directory);
  commit(trial, engine, source.nextCommit());
  if (random.chance(0.5)) await engine.flushed();
  const view = new CheckedView(engine, model, random);
  if (random.chance(0.5)) view.continueReading();
  commit(trial, engine, source.nextCommit());
  if (random.chance(0.5)) await engine.flushed();
  engines.remove(ENGINE_NAME);
  for (let count = 0; count < 10; count++) {
    view.continueReading();
    await nextIteration();
  }
  view.checkAndClose();
  await engines.close();
  assert.deepEqual(engines.list(), []);
}
