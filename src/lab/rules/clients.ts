// The guarantees that the systems `core` and `members` give their clients.
import type { RuleFamily } from "./rule.ts";

export const CLIENT_GUARANTEES = {
  "L1 linearizable history": {
    meaning: "All responses are consistent with a single order of operations that respects real time.",
    story: "answer",
    isAboutAnswers: true,
    words: {
      name: "answers fit together",
      did: "returned a result that is not linearizable",
      harm: "No order of the operations explains all answers.",
      toChange: "Every operation must take effect once, between its request and its response.",
      paper: "Raft §8",
    },
  },
  "L2 acknowledged writes are committed": {
    meaning: "A write is acknowledged only after its entry has committed.",
    story: "entry",
    isAboutAnswers: true,
    words: {
      name: "confirmed writes stay",
      did: "confirmed a write that never committed",
      harm: "The client relies on a write that can be lost.",
      toChange: "Answer a write when its entry has committed.",
      paper: "Raft §5.3",
    },
  },
  "L3 no phantoms": {
    meaning: "A write that was rejected, or never requested, has no effect.",
    isAboutAnswers: true,
    words: {
      name: "refused writes don't happen",
      did: "refused a write that took effect",
      harm: "The client sends it again, and it happens twice.",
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
      harm: "A request that was sent again counts as a second one.",
      toChange: "Remember each client's last request, and answer a repeated one from memory.",
      paper: "Raft §8",
    },
  },
  "L5 fresh reads": {
    meaning: "A read sees every write that was acknowledged before the read began.",
    story: "read",
    isAboutAnswers: true,
    words: {
      name: "fresh reads",
      did: "answered from an old state",
      harm: "A client can miss what it has written itself.",
      toChange:
        "Before a read is answered, a majority must confirm the leader, and what had committed by then must be applied.",
      paper: "Raft §8",
    },
  },
} satisfies RuleFamily;
