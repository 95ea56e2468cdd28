// The rules of the transport between members, which the systems `full` and `join` check.
// A "working link" connects two running members that have had no recent fault (lab/engine/peers/transport-judge.ts).
import type { RuleFamily } from "./rule.ts";

export const TRANSPORT_RULES = {
  "a message arrives unchanged and at most once": {
    meaning:
      "A member receives only messages that a member of the same cluster sent to it, and never receives a message twice.",
  },
  "a working link loses nothing": {
    meaning: "On a working link, every message arrives within a time limit.",
  },
  "a working link stays connected": {
    meaning: "On a working link, both members continuously report each other as connected.",
  },
  "appends keep their order": {
    meaning:
      "On a working link, an AppendEntries message overtakes earlier log entries only if it is a heartbeat that Raft has marked as safe to reorder.",
  },
  "a silent peer is given up": {
    meaning: "A member closes a connection on which nothing arrives, and doesn't count that peer as connected.",
  },
  "a dead peer is reported": {
    meaning:
      "When a process dies, members that had a working link to it detect the failure without waiting for an election timeout.",
  },
  "only a dead peer is reported dead": {
    meaning: "The transport never reports a process as dead if the process has been running continuously.",
  },
} satisfies RuleFamily;

export type TransportRule = keyof typeof TRANSPORT_RULES;
