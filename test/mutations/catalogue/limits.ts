// Injected bugs in code that only large stores or nearly full disks reach, unless the simulator lowers a limit.
import type { PlantedBug } from "../planted-bug.ts";
import { memberBug } from "./member-bug.ts";

export const limitBugs: readonly PlantedBug[] = [
  memberBug(
    {
      name: "split-commit-leads-with-metadata",
      number: 260,
      does: "the first part of a split commit already has the new revision and applied index",
      kind: "D",
      ceiling: 500,
    },
    [
      "db/mvcc/storage/write-buffer.ts",
      "this.engine.commit(chunk);",
      "this.engine.commit([...chunk, ...this.pending.meta.values()]);",
    ],
  ),
  memberBug(
    {
      name: "compaction-ends-after-one-batch",
      number: 261,
      does: "a compaction counts as finished when its first batch is deleted",
      kind: "S",
      ceiling: 300,
    },
    [
      "db/mvcc/compaction.ts",
      "if (scan.from === undefined) finishScan(state, revision);",
      "finishScan(state, revision);",
    ],
  ),
  memberBug(
    {
      name: "backlog-acknowledges-held-appends",
      number: 263,
      does: "while appends wait for the store, their acknowledgements are sent anyway",
      kind: "D",
      ceiling: 300,
    },
    [
      "db/replica/replica.ts",
      'if (decision === "commit") this.commitSoon();',
      `if (decision === "commit") this.commitSoon();
      if (decision !== "append") this.released.push(...this.pipeline.queue.flatMap(({ ready }) => ready.messagesAfterPersist));`,
    ],
  ),
  memberBug(
    {
      name: "single-member-log-outruns-store",
      number: 264,
      does: "at its own log limit, a single member drops entries that its store does not have on disk yet",
      kind: "D",
      ceiling: 500,
    },
    [
      "db/replica/snapshots/log-compactor.ts",
      "const index = Math.min(compactable, wanted);",
      "const index = Math.min(isLarge && this.currentLogBytesMax() < this.limits.logBytesMax ? lastApplied : compactable, wanted);",
    ],
  ),
];
