// The guarantees that the systems `core` and `members` give their clients.
import type { RuleFamily } from "./rule.ts";

export const CLIENT_GUARANTEES = {
  "L1 linearizable history": {
    meaning: "All responses are consistent with a single order of operations that respects real time.",
    story: "answer",
    isAboutAnswers: true,
    words: {
      name: "linearizability",
      did: "returned a result that is not linearizable",
      harm: "No order of the operations explains all responses.",
      toChange: "Every operation must take effect once, between its request and its response.",
      paper: "Raft §8",
    },
  },
  "L2 acknowledged writes are committed": {
    meaning: "A write is acknowledged only after its entry has committed.",
    story: "entry",
    isAboutAnswers: true,
    words: {
      name: "acknowledged writes are durable",
      did: "acknowledged a write that never committed",
      harm: "The client relies on a write that can be lost.",
      toChange: "Acknowledge a write only after its entry has committed.",
      paper: "Raft §5.3",
    },
  },
  "L3 no phantoms": {
    meaning: "A write that was rejected, or never requested, has no effect.",
    isAboutAnswers: true,
    words: {
      name: "rejected writes have no effect",
      did: "rejected a write that took effect",
      harm: "The client retries the write, so it is applied twice.",
      toChange: "Reject a write only if it cannot be in any log.",
    },
  },
  "L4 exactly once": {
    meaning: "A write takes effect at most once, even if it is retried.",
    story: "duplicate",
    isAboutAnswers: true,
    words: {
      name: "each write happens once",
      did: "applied the same write twice",
      harm: "A retried request is executed as a new request.",
      toChange: "Remember each client's last request, and return the stored response for a duplicate.",
      paper: "Raft §8",
    },
  },
  "L5 fresh reads": {
    meaning: "A read sees every write that was acknowledged before the read began.",
    story: "read",
    isAboutAnswers: true,
    words: {
      name: "fresh reads",
      did: "served a stale read",
      harm: "A client can miss its own writes.",
      toChange: "Before serving a read, confirm leadership with a majority, and apply all entries committed by then.",
      paper: "Raft §8",
    },
  },
} satisfies RuleFamily;
