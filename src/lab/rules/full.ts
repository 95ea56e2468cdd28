// The rules of the simulated system `full`, which are checked only against the results that clients observe.
// The "history" is the sequence of all changes to the store.
import type { RuleFamily } from "./rule.ts";

export const FULL_RULES = {
  // Calls.
  "calls are linearizable": {
    meaning: "All responses are consistent with a single order of calls that respects real time.",
    isAboutAnswers: true,
  },
  "a read shows its revision": {
    meaning: "A read returns the keys as they were at the revision of the read.",
  },
  "an acknowledged write is applied": {
    meaning: "The history contains every acknowledged write.",
  },
  "a refused write is not applied": {
    meaning: "A write that was reported as definitely failed does not appear in the history.",
  },
  "a write is applied at most once": {
    meaning: "Retries never apply a write twice.",
  },
  "a caller finds the state that it made": {
    meaning: "A client that is the only writer of some data gets responses that match its own changes.",
  },
  "every error has a cause": {
    meaning: "A call fails only in a way that the run's faults can explain.",
  },
  "an error has its code and class": {
    meaning:
      "Every error has the same code as in etcd. `IndeterminateError` is used only for a write whose outcome is unknown.",
  },
  "a call fails by its deadline": {
    meaning: "A call that gets no response fails within its timeout, including all retries.",
  },
  "leases, users and members are linearizable": {
    meaning: "The calls that create, remove and read a lease, user or member are linearizable.",
  },

  // Recipes.
  "no update is lost": {
    meaning: "Concurrent read-modify-write updates all take effect.",
  },
  "overlapping reads see one revision": {
    meaning: "All reads in a transaction see one consistent state of the store.",
  },
  "a job runs once unless it is interrupted": {
    meaning: "`once` repeats a job only after a run that didn't complete.",
  },

  // Keys that expire.
  "a write with a TTL does what it reports": {
    meaning:
      "A write with a TTL is applied once, unless it is rejected. The reported value, lease and expiry time match the history.",
  },
  "a key lasts until its deadline": {
    meaning: "A key never expires before its most recently set TTL has elapsed, and a key without a TTL never expires.",
  },
  "a key ends at its deadline": {
    meaning: "Unless faults delay messages, a linearizable read never returns an expired key, even after restarts.",
  },

  // Watches.
  "the history has every revision once": {
    meaning: "The events of the whole store have neither gaps nor duplicates.",
  },
  "every event arrives once and in order": {
    meaning: "A watch delivers every event in its key range once and in order, even across reconnections.",
  },
  "only a compaction ends a watch": {
    meaning: "A watch reports a compaction only if it needs a compacted revision.",
  },

  // Automatic compaction.
  "history lasts for the retention period": {
    meaning: "Automatic compaction discards no revision that was current during the retention period.",
  },
  "old history is compacted": {
    meaning:
      "After the faults end, automatic compaction discards the revisions that are older than the retention period.",
  },

  // Locks and leases.
  "fences only grow": {
    meaning: "A later holder of a lock has a higher fencing token.",
  },
  "only the holder writes under a lock": {
    meaning: "A guarded write succeeds only while its writer holds the lock.",
  },
  "a lease lasts until it is reported lost": {
    meaning: "A lease's keys exist for as long as the client regards the lease as alive.",
  },

  // Permissions.
  "no answer without permission": {
    meaning: "A request is denied if the user lacks the required permission.",
  },
  "no permitted call is denied": {
    meaning: "A request is never denied if the user has the required permission.",
  },

  // Liveness, after the faults.
  "service returns after the last fault": {
    meaning: "After the faults end, applications receive responses again within a time limit.",
  },
  "a released lock becomes free": {
    meaning:
      "If a running client has released a lock or cancelled its wait, its key is deleted soon after the faults end, regardless of the TTL.",
  },
  "clients leave a hung member": {
    meaning: "A client fails over to another member when the current member stops responding.",
  },
  "a change of members ends": {
    meaning: "After the faults end, any member replacement in progress completes.",
  },
  "a stream request gets its response": {
    meaning:
      "After the faults end, a stream that stays open has a response to every lease renewal, and to every request that creates a watcher or cancels a running watcher. A progress request gets a response once the stream's watchers are synced.",
  },
  "an idle member responds": {
    meaning:
      "After all other work has stopped, a member promptly responds to a write, a lease renewal and the requests of a watch, without later activity to wake it.",
  },
  "every call ends": {
    meaning: "Every pending call returns or throws.",
  },
  "a lease that isn't renewed ends": {
    meaning: "An abandoned lease expires.",
  },
  "every member serves again": {
    meaning: "After the faults end, every member responds to a read.",
  },
  "a watcher catches up": {
    meaning: "Every open watch reaches the last revision.",
  },
} satisfies RuleFamily;

export type FullRule = keyof typeof FULL_RULES;
