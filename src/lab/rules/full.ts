// The rules of the system `full`, which is judged only by what its clients see.
import type { RuleFamily } from "./rule.ts";

export const FULL_RULES = {
  // Calls.
  "calls are linearizable": {
    meaning: "One order of all calls, consistent with real time, explains every answer.",
    isAboutAnswers: true,
  },
  "a read shows its revision": {
    meaning: "A read returns the keys as the history has them at its revision.",
  },
  "an acknowledged write is applied": {
    meaning: "The history contains every acknowledged write.",
  },
  "a refused write is not applied": {
    meaning: "The history contains no write that was reported as certainly failed.",
  },
  "a write is applied at most once": {
    meaning: "Retries never apply a write twice.",
  },
  "a caller finds the state that it made": {
    meaning: "A caller that alone changes something gets the answers that it predicts.",
  },
  "every error has a cause": {
    meaning: "A call fails only in a way that the run's faults can explain.",
  },
  "an error has its code and class": {
    meaning: "Each error has etcd's code. It is an IndeterminateError only for a write whose outcome is unknown.",
  },
  "a call fails by its deadline": {
    meaning: "A call that gets no answer fails within its timeout, including all retries.",
  },
  "leases, users and members are linearizable": {
    meaning: "One order of the calls that create, remove and read one of these explains every answer.",
  },

  // Recipes.
  "no update is lost": {
    meaning: "Concurrent read-modify-write updates all take effect.",
  },
  "overlapping reads see one revision": {
    meaning: "The reads of one transaction see a state that existed.",
  },
  "a job runs once unless it is interrupted": {
    meaning: "`once` repeats a job only after a run that didn't complete.",
  },

  // Keys that expire.
  "a write with a TTL does what it reports": {
    meaning:
      "Its value, its lease and its deadline are those in the history, which has it once, unless it was refused.",
  },
  "a key lasts until its deadline": {
    meaning: "A key never expires before the TTL of the last write that set one, and a permanent key never expires.",
  },
  "a key ends at its deadline": {
    meaning: "Unless faults hold up messages, no linearizable read finds an overdue key, even after restarts.",
  },

  // Watches.
  "the history has every revision once": {
    meaning: "The events of the whole store have neither gaps nor duplicates.",
  },
  "every event arrives once and in order": {
    meaning: "A watch delivers the history of its range, also across reconnections.",
  },
  "only a compaction ends a watch": {
    meaning: "A watch reports a compaction only if it needs a compacted revision.",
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
    meaning: "A user without the permission is denied.",
  },
  "no permitted call is denied": {
    meaning: "A user with the permission is never denied.",
  },

  // Liveness, after the faults.
  "service returns after the last fault": {
    meaning: "The apps get answers again within a time limit.",
  },
  "clients leave a hung member": {
    meaning: "Clients switch to another member when theirs stops responding.",
  },
  "a change of members ends": {
    meaning: "The operator's pending replacement of a member completes.",
  },
  "every call ends": {
    meaning: "Every pending call returns or throws.",
  },
  "a lease that isn't renewed ends": {
    meaning: "An abandoned lease expires.",
  },
  "every member serves again": {
    meaning: "Each member answers a read.",
  },
  "a watcher catches up": {
    meaning: "Every open watch reaches the last revision.",
  },
} satisfies RuleFamily;

export type FullRule = keyof typeof FULL_RULES;
