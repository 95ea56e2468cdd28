// Injected bugs in the handling of hung or slow disks. They run in the `join` system.
import type { PlantedBug } from "../planted-bug.ts";

const LOG_LAG = "src/db/replica/disk/log-lag.ts";

const bugs: readonly Omit<PlantedBug, "system">[] = [
  {
    name: "disk-judged-by-finished-writes",
    number: 590,
    does: "a member times only completed appends, so it never detects a hung one",
    patches: [
      {
        file: LOG_LAG,
        find: "if (timed === undefined) return undefined;",
        replace: "if (timed === undefined || timed.index > indexes.durableIndex) return undefined;",
      },
    ],
    kind: "L",
    ceiling: 300,
  },
  {
    name: "disk-judged-without-the-majority",
    number: 591,
    does: "a leader steps down because its disk is slow, although the followers' disks are just as slow",
    patches: [{ file: LOG_LAG, find: " && persistMs >= LATE_FACTOR * timed.commitMs", replace: "" }],
    kind: "L",
    ceiling: 500,
  },
  {
    name: "bad-disk-accepts-leadership",
    number: 593,
    does: "a member whose disk is bad accepts a transfer of leadership",
    patches: [
      { file: "src/raft/handlers/election-messages.ts", find: "if (raft.node.isReluctant) return;", replace: "" },
    ],
    kind: "L",
    ceiling: 300,
  },
];

export const diskBugs: readonly PlantedBug[] = bugs.map((bug) => ({ ...bug, system: "join" }));
