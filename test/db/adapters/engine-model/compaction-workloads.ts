// Two workloads that imitate compaction, and that made commits fail in the free list of lmdb-js 3. Those failures
// depend on the exact page layout, so any change to the sizes or to the sequence of random numbers invalidates the
// known seeds. For the same reason, the workloads read nothing until their last commit.
import assert from "node:assert/strict";
import type { Write } from "../../../../src/db/mvcc/index.ts";
import { assertSameState, Model } from "./model.ts";
import { revisionKey } from "./random-writes.ts";
import { checkReopen, commit, openEngine, type Trial } from "./trial.ts";

const MODULUS = 2 ** 31 - 1;
export const SEED_MAX = MODULUS - 1;

const META_WRITE: Write = { table: "meta", key: revisionKey(1), value: Buffer.alloc(8) };

/** Each commit appends up to 300 values of 3,000 bytes, and deletes about as many scattered older rows. */
export async function steadyCompaction(trial: Trial): Promise<void> {
  const random = new LehmerGenerator(trial.seed);
  random.skip(5);
  random.skip(random.below(2));
  const rate = 70 + random.below(90);
  const { engines, engine } = openEngine(trial.directory);
  const live: number[] = [];
  let revision = 0;
  for (let count = 0; count < 80; count++) {
    const deletions = live.length > 1000 ? rate + random.below(90) : 0;
    const obsolete = Array.from({ length: deletions }, () => swapRemove(live, random.below(live.length)));
    const puts = count === 0 ? 1501 : rate - 29 + random.below(160);
    random.skip(puts);
    const added = Array.from({ length: puts }, () => ++revision);
    live.push(...added);
    commit(trial, engine, [
      ...added.map((revision) => put({ revision, bytes: 3000 })),
      ...compact(obsolete),
      META_WRITE,
    ]);
    await engine.flushed();
  }
  await engines.close();
  await checkReopen(trial);
}

/** While a view is open, as during a backup, large values are written and compacted away within one commit. */
export async function compactionDuringBackup(trial: Trial): Promise<void> {
  const random = new LehmerGenerator(trial.seed * 7919);
  const { engines, engine } = openEngine(trial.directory);
  const newestRevisions = new Map<number, number>();
  const obsolete: number[] = [];
  let revision = 0;

  function overwrite(): Write {
    const key = random.below(30);
    const previous = newestRevisions.get(key);
    if (previous !== undefined) obsolete.push(previous);
    newestRevisions.set(key, ++revision);
    return put({ revision, bytes: random.below(4) === 0 ? 20_000 : 200 });
  }

  async function runCommits(commits: number): Promise<void> {
    for (let count = 1; count <= commits; count++) {
      const puts = Array.from({ length: 10 + random.below(50) }, overwrite);
      const deletions = count % 2 === 0 ? compact(obsolete.splice(0)) : [];
      commit(trial, engine, [...puts, ...deletions, META_WRITE]);
      await engine.flushed();
    }
  }

  await runCommits(4);
  const view = engine.view();
  const backup = Model.copyOf(trial.model);
  await runCommits(6);
  assertSameState("the backup's view", view, backup);
  view.close();
  await engines.close();
  await checkReopen(trial);
}

function put({ revision, bytes }: { readonly revision: number; readonly bytes: number }): Write {
  return { table: "key", key: revisionKey(revision), value: Buffer.alloc(bytes, `${revision},`) };
}

function compact(revisions: readonly number[]): Write[] {
  return revisions
    .toSorted((a, b) => a - b)
    .map((revision) => ({ table: "key", key: revisionKey(revision), value: undefined }));
}

/** Removes and returns an element, and moves the last element into its place. */
function swapRemove(list: number[], at: number): number {
  const removed = list[at];
  assert.ok(removed !== undefined);
  list.copyWithin(at, -1).pop();
  return removed;
}

/** The MINSTD generator, with which the known seeds were found. */
class LehmerGenerator {
  private state: number;

  constructor(seed: number) {
    this.state = seed % MODULUS;
  }

  below(limit: number): number {
    this.skip(1);
    return this.state % limit;
  }

  skip(count: number): void {
    for (let left = count; left > 0; left--) this.state = (this.state * 48271) % MODULUS;
  }
}
