// Injected bugs in the optimizations that save round trips: follower reads, and the put that grants a lock's lease.
// Each bug removes one safety condition.
import type { Patch, PlantedBug, System } from "../planted-bug.ts";

const READ_INDEX = "src/raft/read-index.ts";

function bug(system: System, number: number, name: string, does: string, patch: Patch): PlantedBug {
  return { system, number, name, does, patches: [patch], kind: "S", ceiling: system === "core" ? 5000 : 1000 };
}

export const fastPathBugs: readonly PlantedBug[] = [
  bug("core", 700, "any-follower-confirms-leader", "one follower's read confirms leadership among five voters", {
    file: READ_INDEX,
    find: "isQuorum(stateMachine.memberships.current, { has })",
    replace: "stateMachine.memberships.current.voters.includes(follower)",
  }),
  bug("members", 704, "round-confirms-later-rounds", "the response to one ReadIndex round also confirms later rounds", {
    file: "src/db/replica/reads.ts",
    find: "if (id > newest) return;",
    replace: "",
  }),
  bug(
    "full",
    720,
    "late-put-revives-lock",
    "a release doesn't block reuse of the lease ID, so a delayed put recreates the lock",
    {
      file: "src/client/recipes/contender-put.ts",
      find: '{ kind: "idempotent write", signal, onUnknown, onDequeued }',
      replace: '{ kind: "idempotent write", signal, onDequeued }',
    },
  ),
];
