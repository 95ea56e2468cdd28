// Injected bugs in the optimizations that save round trips: follower reads, the put that grants a lock's lease, and
// puts with a TTL. Each bug removes one safety condition.
import type { Patch, PlantedBug, System } from "../planted-bug.ts";

const READ_INDEX = "src/raft/read-index.ts";
const LOCK = "src/client/recipes/lock.ts";
const QUEUE_WATCH = "src/client/recipes/queue-watch.ts";
const LESSOR = "src/db/mvcc/lessor.ts";
const CLOCK = "src/db/replica/leases/cluster-clock.ts";
const EXPIRY = "src/db/replica/leases/key-expiry.ts";

function bug(system: System, number: number, name: string, does: string, patch: Patch): PlantedBug {
  return { system, number, name, does, patches: [patch], kind: "S", ceiling: system === "core" ? 5000 : 1000 };
}

export const fastPathBugs: readonly PlantedBug[] = [
  bug("core", 700, "any-follower-confirms-leader", "one follower's read confirms leadership among five voters", {
    file: READ_INDEX,
    find: "isQuorum(stateMachine.memberships.current, { has })",
    replace: "stateMachine.memberships.current.voters.includes(follower)",
  }),
  bug("core", 701, "learner-confirms-leader", "a learner's read confirms leadership among three voters", {
    file: READ_INDEX,
    find: "isQuorum(stateMachine.memberships.current, { has })",
    replace: "stateMachine.memberships.current.voters.length <= 3",
  }),
  bug("core", 702, "pair-read-before-first-commit", "a new leader serves a follower's read at an old index", {
    file: READ_INDEX,
    find: "if (hasCommittedInTerm(raft) && isConfirmedBy(raft, read.from)) return answerRead(raft, { ...read, readIndex });",
    replace:
      "if (isConfirmedBy(raft, read.from)) return answerRead(raft, { ...read, readIndex: stateMachine.commitIndex });",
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
  bug("members", 722, "put-grants-barred-id", "a put grants a lease whose ID is blocked from reuse", {
    file: LESSOR,
    find: " && !this.barred.has(id)",
    replace: "",
  }),
  bug("members", 723, "lease-of-put-never-expires", "the leader gives no deadline to a lease that a put has granted", {
    file: "src/db/replica/leases/leader-leases.ts",
    find: "if (lease.deadlineMs === undefined) this.clock.grant(",
    replace: "if (false) this.clock.grant(",
  }),
  bug("full", 717, "late-watch-starts-now", "a holder misses a deletion of its key from before its watch began", {
    file: LOCK,
    find: "this.#watch(acquisition), WATCH_AFTER_MS",
    replace: "this.#watch({ entry, header: { revision: -1 } }), WATCH_AFTER_MS",
  }),
  bug("full", 718, "waiter-ignores-own-deletion", "a waiter whose key was deleted takes the lock", {
    file: QUEUE_WATCH,
    find: "!== waiter.revision) waiter.resolve(undefined);",
    replace: "!== waiter.revision) waiter.resolve(this.#header);",
  }),
  bug("full", 719, "first-deletion-grants-lock", "a waiter takes the lock when any contender before it has left", {
    file: QUEUE_WATCH,
    find: "for (const key of deleted) this.#notify(key);",
    replace: `for (const key of deleted) this.#notify(key);
      if (deleted.length > 0) for (const waiter of this.#waiters.values()) waiter.resolve(this.#header);`,
  }),
  bug("full", 725, "shared-watch-skips-other-clients", "a shared watch adds only the keys of its own waiters", {
    file: QUEUE_WATCH,
    find: 'if (type === "put") this.#contenders.set(',
    replace: 'if (type === "put") this.#waiters.has(key) && this.#contenders.set(',
  }),
  bug("full", 726, "compaction-grants-lock", "waiters take the lock when a compaction ends their shared watch", {
    file: QUEUE_WATCH,
    find: "if (error instanceof CompactedError) return;",
    replace:
      "if (error instanceof CompactedError) for (const one of this.#waiters.values()) one.resolve(this.#header);",
  }),
  bug("members", 730, "deadline-by-own-clock", "each leader uses its local clock as the cluster time", {
    file: CLOCK,
    find: "return Math.floor(now + this._state.offsetMs);",
    replace: "return Math.floor(now);",
  }),
  bug("members", 731, "cluster-clock-never-set-back", "a member ignores a new leader's earlier cluster time", {
    file: CLOCK,
    find: "{ term, timeMs, offsetMs: timeMs - now }",
    replace: "{ term, timeMs, offsetMs: Math.max(known.offsetMs, timeMs - now) }",
  }),
  bug("members", 732, "orphan-ends-at-once", "the lease of a deleted key is revoked at the next tick", {
    file: EXPIRY,
    find: ">= this.context.limits.orphanLeaseMs",
    replace: ">= 0",
  }),
  bug("members", 733, "old-deadline-stays", "a key expires at its old deadline after a put changed its TTL", {
    file: "src/db/mvcc/key-leases.ts",
    find: "if (replaced !== undefined) this.byDeadline.delete(replaced);",
    replace: "",
  }),
  bug("members", 734, "key-lease-renewed-in-memory", "a key lease is renewed without becoming an ordinary one", {
    file: "src/db/replica/leases/leader-leases.ts",
    find: "isKeyLease || lease.remainingSeconds > 0",
    replace: "lease.remainingSeconds > 0",
  }),
  bug("members", 735, "keys-expire-a-second-late", "a leader looks only for keys that were due a second ago", {
    file: EXPIRY,
    find: "keyLeases.overdueAt(timeMs, ",
    replace: "keyLeases.overdueAt(timeMs - 1000, ",
  }),
];
