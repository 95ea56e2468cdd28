// Planted bugs in what saves round trips: a follower's read, the reuse of a lock's lease, and puts with a TTL. Each
// removes one condition of safety.
import type { Patch, PlantedBug, System } from "../planted-bug.ts";

const READ_INDEX = "src/raft/read-index.ts";
const LOCK = "src/client/recipes/lock.ts";
const QUEUE = "src/client/recipes/wait-queue.ts";
const SPARES = "src/client/recipes/spare-leases.ts";
const CLOCK = "src/db/replica/leases/cluster-clock.ts";
const EXPIRY = "src/db/replica/leases/key-expiry.ts";

function bug(system: System, number: number, name: string, does: string, patch: Patch): PlantedBug {
  return { system, number, name, does, patches: [patch], kind: "S", ceiling: system === "core" ? 5000 : 1000 };
}

export const shortCutBugs: readonly PlantedBug[] = [
  bug("core", 700, "any-follower-confirms-leader", "one follower's request confirms a leader of five", {
    file: READ_INDEX,
    find: "isQuorum(stateMachine.memberships.current, { has })",
    replace: "stateMachine.memberships.current.voters.includes(follower)",
  }),
  bug("core", 701, "learner-confirms-leader", "the request of a node without a vote confirms a leader of three", {
    file: READ_INDEX,
    find: "isQuorum(stateMachine.memberships.current, { has })",
    replace: "stateMachine.memberships.current.voters.length <= 3",
  }),
  bug("core", 702, "pair-read-before-first-commit", "a new leader answers a follower at its old commit index", {
    file: READ_INDEX,
    find: "if (hasCommittedInTerm(raft) && isConfirmedBy(raft, read.from)) return answerRead(raft, { ...read, readIndex });",
    replace:
      "if (isConfirmedBy(raft, read.from)) return answerRead(raft, { ...read, readIndex: stateMachine.commitIndex });",
  }),
  bug(
    "members",
    704,
    "round-confirms-later-rounds",
    "the answer to one read round also confirms those begun after it",
    {
      file: "src/db/replica/reads.ts",
      find: "if (id > newest) return;",
      replace: "",
    },
  ),
  bug("full", 710, "spare-lease-stays-spare", "a lease that a lock has taken is still revoked as unused", {
    file: SPARES,
    find: "      forget();\n      const askedMs",
    replace: "      const askedMs",
  }),
  bug("full", 711, "spare-lease-never-ages", "each lock counts the TTL of a spare lease from its own beginning", {
    file: SPARES,
    find: "return Math.max(performance.now() - askedMs, RealDate.now() - askedWallMs);",
    replace: "return 0;",
  }),
  bug("full", 712, "second-release-revokes", "a second release revokes the lease that the next lock has", {
    file: LOCK,
    find: "this.#passedOn.catch(() => false)",
    replace: "false",
  }),
  bug("full", 713, "held-ignores-revision", "`held` of a released lock is true while its successor has the same key", {
    file: LOCK,
    find: "return isQueued(this.#entry);",
    replace: 'return { key: this.#entry.key, target: 4, targetUnion: { case: "lease", value: this.#entry.lease } };',
  }),
  bug("full", 714, "release-deletes-any-revision", "a late copy of a release deletes the key of the next lock", {
    file: QUEUE,
    find: "when: [isQueued(entry)], do: [op.delete",
    replace: "do: [op.delete",
  }),
  bug("full", 715, "lease-reused-after-doubt", "a lease is reused although a late copy may create its old key again", {
    file: LOCK,
    find: " || this.#entry.mayReappear",
    replace: "",
  }),
  bug("full", 716, "revoked-spare-fails-lock", "a lock fails if another client has revoked the spare lease", {
    file: "src/client/client.ts",
    find: "if (!isLeaseMissing(error) || spare?.lease.lost.aborted) throw error;",
    replace: "throw error;",
  }),
  bug("full", 717, "late-watch-starts-now", "a holder misses a deletion of its key from before its watch began", {
    file: LOCK,
    find: "this.#watch(acquisition), WATCH_AFTER_MS",
    replace: "this.#watch({ entry, header: { revision: -1 } }), WATCH_AFTER_MS",
  }),
  bug("full", 718, "waiter-ignores-own-deletion", "a waiter whose key was deleted takes the lock", {
    file: QUEUE,
    find: "isSameBytes(kv.key, entry.key) || ",
    replace: "",
  }),
  bug("full", 719, "first-deletion-grants-lock", "a waiter takes the lock when any contender before it has left", {
    file: QUEUE,
    find: "if (left.length === 0) return",
    replace: "if (left.length < allAhead.length) return",
  }),
  bug("members", 730, "deadline-by-own-clock", "each leader takes its own clock for the cluster's", {
    file: CLOCK,
    find: "return Math.floor(now + this._state.offsetMs);",
    replace: "return Math.floor(now);",
  }),
  bug("members", 731, "cluster-clock-never-set-back", "a member keeps its time if that of a later leader lags", {
    file: CLOCK,
    find: "{ term, timeMs, offsetMs: timeMs - now }",
    replace: "{ term, timeMs, offsetMs: Math.max(known.offsetMs, timeMs - now) }",
  }),
  bug("members", 732, "orphan-ends-at-once", "the lease of a deleted key ends at the next tick", {
    file: EXPIRY,
    find: ">= this.context.limits.orphanLeaseMs",
    replace: ">= 0",
  }),
  bug("members", 733, "old-deadline-stays", "a key expires at the deadline that a later put has moved", {
    file: "src/db/mvcc/key-leases.ts",
    find: "if (replaced !== undefined) this.byDeadline.delete(replaced);",
    replace: "",
  }),
  bug("members", 734, "key-lease-renewed-in-memory", "a key lease is renewed without becoming an ordinary one", {
    file: "src/db/replica/leases/leader-leases.ts",
    find: "(isKeyLease || lease.remainingSeconds > 0)",
    replace: "lease.remainingSeconds > 0",
  }),
  bug("members", 735, "keys-expire-a-second-late", "a leader looks only for keys that were due a second ago", {
    file: EXPIRY,
    find: "keyLeases.overdueAt(timeMs, ",
    replace: "keyLeases.overdueAt(timeMs - 1000, ",
  }),
];
