// The rules of the system `members`: its store, watches, leases and permissions.
import { EQUAL_STATES } from "./raft.ts";
import type { RuleFamily } from "./rule.ts";

export const DATABASE_RULES = {
  // The reference model, which replays the committed log.
  "answers match the model": {
    meaning: "Every command and query returns the same result as in the reference model.",
  },
  "events match the model": {
    meaning: "A log entry produces the same watch events as in the reference model.",
  },
  "stores match the model": {
    meaning: "A store has the same contents as the reference model at the same log index.",
  },

  // The log and the stores.
  "a leader appends only valid commands": {
    meaning: "No invalid command reaches the log.",
  },
  "changes of members and alarms are announced": {
    meaning: "A replica notifies the server of every membership or alarm change.",
  },
  "equal logs make equal stores": {
    meaning: "Members that have applied the same entries have the same content.",
    words: EQUAL_STATES,
  },
  "equal logs make equal hashes": {
    meaning: "Members that have applied the same entries compute the same hash.",
    words: EQUAL_STATES,
  },
  "the log outlasts the store's unflushed changes": {
    meaning: "A member replaces log entries with a snapshot only after its store has them on disk.",
  },
  "a leader keeps the entries of active followers": {
    meaning: "A leader discards log entries that a responding follower needs only if the log exceeds a size limit.",
  },
  "no put happens twice": {
    meaning: "The value of each put appears in at most one revision.",
  },

  // Revisions and reads.
  "a revision is the same everywhere": {
    meaning: "A revision holds the same changes on every member.",
  },
  "revisions have no gaps": {
    meaning: "Revision numbers are consecutive.",
  },
  generations: {
    meaning: "A key's version and creation revision are consistent with its history.",
  },
  "an answer tells what its revision holds": {
    meaning: "The response to a write matches the changes recorded at that revision.",
  },
  "reads of the past see the past": {
    meaning: "A read at a revision returns the keys as they were at that revision.",
  },
  "what was not compacted can be read": {
    meaning: "A read at a past revision succeeds unless that revision was compacted.",
  },
  "reads outside of the history are refused": {
    meaning: "A read at a compacted or future revision fails.",
  },

  // Watches.
  "a watcher sees everything, once and in order": {
    meaning: "A watcher gets each event in its range once, in revision order.",
  },
  "a watcher is told the version before": {
    meaning: "An event carries the previous key-value pair if the watcher asked for it.",
  },
  "compaction ends no watcher that keeps up": {
    meaning: "A compaction cancels only watchers that still need a compacted revision.",
  },

  // Leases.
  "no lease ends early": {
    meaning: "A lease lasts for its TTL after the last renewal.",
  },
  "no lease ends late": {
    meaning:
      "The leader proposes revoking a lease on the first Raft timer tick after the lease expires, unless too many revocations are in flight.",
  },
  "cluster time follows the leader's clock": {
    meaning:
      "Within a term, the timestamps that set and expire the TTLs of keys advance exactly as the leader's clock does.",
  },
  "long leases are checkpointed": {
    meaning: "The leader regularly writes the remaining TTL of a long lease to the log.",
  },
  "a lease that nobody keeps alive ends": {
    meaning: "After the faults end, every lease that is not renewed expires.",
  },
  "the keys of a lease end with it": {
    meaning: "No key outlives its lease.",
  },
  "a lease knows its keys": {
    meaning: "A lease lists exactly the keys that are attached to it.",
  },

  // Permissions.
  "a change of permissions counts everywhere": {
    meaning: "Members enforce every acknowledged change of permissions.",
  },
  "a restart brings no permission back": {
    meaning: "A restarted member doesn't serve with outdated permissions.",
  },

  // After the faults.
  "a healed member answers": {
    meaning: "After the faults end, a member responds to requests again.",
  },
  "everybody comes back": {
    meaning: "After the faults end, all members run and catch up.",
  },
  "a member catches up under writes": {
    meaning: "A returning member needs only one snapshot, and catches up while writes continue.",
  },
  "a member catches up after lost messages": {
    meaning:
      "A member that loses messages while it receives entries from the leader's WAL catches up without further writes.",
  },
  "the log names the first members": {
    meaning: "A leader records the initial members in the log, so that the membership can change.",
  },
  "a new voter gets its vote": {
    meaning: "A member that is a voter in the member list eventually also becomes a voter in the Raft configuration.",
  },
  "a member that published itself is known": {
    meaning: "After the faults end, the member list contains the name that each member announced at startup.",
  },
} satisfies RuleFamily;
