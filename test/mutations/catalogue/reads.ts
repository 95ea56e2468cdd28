// Injected bugs in the ReadIndex rounds of linearizable reads.
import type { PlantedBug } from "../planted-bug.ts";

const READS = "src/raft/read-index.ts";

export const readBugs: readonly PlantedBug[] = [
  {
    name: "read-before-own-commit",
    number: 34,
    does: "a new leader serves reads before it has committed an entry of its own term",
    patches: [
      {
        file: READS,
        find: "hasCommittedInTerm(raft) ? stateMachine.commitIndex : leader.termStartIndex",
        replace: "stateMachine.commitIndex",
      },
      { file: READS, find: "  if (!hasCommittedInTerm(raft)) return;\n", replace: "" },
    ],
    kind: "S",
    ceiling: 300,
  },
  {
    name: "read-without-round",
    number: 35,
    does: "a leader serves reads without confirming its leadership with a quorum",
    patches: [
      { file: READS, find: "const confirmed = hasLease(raft)\n", replace: "const confirmed = leader !== undefined\n" },
    ],
    kind: "S",
    ceiling: 100,
  },
];
