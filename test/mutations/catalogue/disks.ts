// Planted bugs in the response to disks that hang or are slow. The system `join` hunts them.
import type { PlantedBug } from "../planted-bug.ts";

const LOG_LAG = "src/db/replica/disk/log-lag.ts";

const bugs: readonly Omit<PlantedBug, "system">[] = [
  {
    name: "disk-judged-by-finished-writes",
    number: 590,
    does: "a member times only appends that have ended, so it never notices one that hangs",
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
    does: "a leader resigns because its disk is slow, although those of the others are as slow",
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
