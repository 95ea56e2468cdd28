// Injected bugs that were devised by reading only src/raft, without this catalogue. Of about sixty such bugs, these
// were not in the catalogue yet.
import type { PlantedBug } from "../planted-bug.ts";

const MEMBERSHIP = "src/raft/membership.ts";

export const blindRaftBugs: readonly PlantedBug[] = [
  {
    name: "voter-exchanged-in-one-step",
    number: 132,
    does: "one voter is exchanged for another without a joint configuration",
    patches: [
      {
        file: MEMBERSHIP,
        find: "if (added + removed <= 1) return target;",
        replace: "if (Math.max(added, removed) <= 1) return target;",
      },
    ],
    kind: "S",
    ceiling: 500,
  },
  {
    name: "demotion-is-no-removal",
    number: 133,
    does: "a voter that becomes a learner does not count as a change of the voters",
    patches: [
      {
        file: MEMBERSHIP,
        find: "current.voters.filter((id) => !voters.includes(id)).length;",
        replace: "current.voters.filter((id) => !voters.includes(id) && !learners.includes(id)).length;",
      },
    ],
    kind: "S",
    ceiling: 500,
  },
  {
    name: "restart-forgets-uncommitted-membership",
    number: 134,
    does: "a restarted node uses the latest committed membership instead of the latest in its log",
    patches: [
      {
        file: "src/raft/raft.ts",
        find: "for (const entry of entries) noteMembership(memberships, entry);",
        replace:
          "for (const entry of initial.entries ?? []) if (entry.index <= (hardState?.commitIndex ?? 0)) noteMembership(memberships, entry);",
      },
    ],
    kind: "S",
    ceiling: 300,
  },
  {
    name: "chunk-of-the-newest-snapshot",
    number: 135,
    does: "when a newer snapshot is taken, an ongoing transfer continues with chunks of the new snapshot",
    patches: [
      {
        file: "src/raft/replication.ts",
        find: "    chunk: state.subarray(transfer.offset, end),\n",
        replace: "    chunk: snapshot.state.subarray(transfer.offset, end),\n",
      },
    ],
    kind: "S",
    ceiling: 1000,
  },
  {
    name: "durable-as-far-as-handed-out",
    number: 136,
    does: "the completion of one write marks all writes in flight as durable",
    patches: [
      {
        file: "src/raft/raft-node.ts",
        find: "if (lastEntry !== undefined) stateMachine.log.markDurable(lastEntry);",
        replace:
          "const { handedIndex } = stateMachine.log;\n      if (lastEntry !== undefined) stateMachine.log.markDurable({ index: handedIndex, term: stateMachine.log.termAt(handedIndex) ?? 0 });",
      },
    ],
    kind: "D",
    ceiling: 300,
  },
];
