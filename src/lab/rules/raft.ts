// The rules of Raft: elections, the log and snapshots (R), membership (M), the state machine (S), durability (D), and
// liveness.
import type { RuleFamily, RuleWording } from "./rule.ts";

const PERSISTENT_STATE: RuleWording = {
  name: "a restart forgets nothing",
  did: "lost persistent state in a restart",
  harm: "It can vote twice in the same term, which allows two leaders in that term.",
  toChange: "Persist the term and vote before responding, and load them at startup.",
  paper: "Raft, Figure 2",
};

const COMMIT_SAFETY: RuleWording = {
  name: "commits are final",
  did: "committed an entry that may still be overwritten",
  harm: "A client would be told that its write is safe, and could lose it.",
  toChange:
    "A follower must not commit beyond the leader's commit index, or the last entry that AppendEntries verified.",
  paper: "Raft §5.3",
};

const MATCH_INDEX: RuleWording = {
  name: "accurate matchIndex",
  did: "is wrong about the entries that a follower holds",
  harm: "It can count copies that don't exist, or send the same entries forever.",
  toChange: "Update matchIndex only from a response in the current term, and never decrease it.",
  paper: "Raft §5.3",
};

const CONFLICTS: RuleWording = {
  name: "only conflicts are removed",
  did: "truncated entries that match the leader's log",
  harm: "The leader counts them as replicated, so an acknowledged write can be lost.",
  toChange: "Truncate the log only at the first entry whose term differs from the leader's.",
  paper: "Raft §5.3",
};

const SNAPSHOT: RuleWording = {
  name: "snapshots are exact",
  did: "has a snapshot that doesn't match its log",
  harm: "A member that restores it has a different state from the others.",
  toChange: "A snapshot must cover exactly the committed entries up to its index, with their term and membership.",
  paper: "Raft §7",
};

const STALE_MESSAGES: RuleWording = {
  name: "stale messages are ignored",
  did: "acted on a message from another term",
  harm: "Votes and acknowledgements from another term may no longer be valid.",
  toChange: "Ignore messages from earlier terms, and reply with the current term.",
  paper: "Raft §5.1",
};

const LIVENESS: RuleWording = {
  name: "a healed cluster works",
  did: "makes no progress with a connected majority",
  harm: "Clients get no response.",
  toChange:
    "A leader that cannot reach a majority must step down, and members without a leader must start an election.",
};

const SATURATED_LINK: RuleWording = {
  name: "large entries work on slow links",
  did: "let a large entry hold up its heartbeats, or sent it again",
  harm: "Large writes fail on a slow link.",
  toChange: "Let heartbeats overtake entries, and send entries again only after a loss.",
  paper: "Raft §5.6",
};

const MEMBERSHIP_CHANGES: RuleWording = {
  name: "one membership change at a time",
  did: "changed the membership too early",
  harm: "Two majorities can then exist that share no member, each with a leader of its own.",
  toChange: "Start a change only after the previous change and an entry from the current term have committed.",
  paper: "Raft §6",
};

export const EQUAL_STATES: RuleWording = {
  name: "identical logs produce identical states",
  did: "has a different state from a member with the same log",
  harm: "Clients get different results from different members.",
  toChange: "Apply the same entries in the same order everywhere, and let nothing else change the state.",
  paper: "Raft §5.3",
};

export const RAFT_RULES = {
  "R1 election safety": {
    meaning: "A term has at most one leader.",
    story: "election",
    words: {
      name: "one leader per term",
      did: "became the second leader of its term",
      harm: "Both can commit different entries at the same index.",
      toChange: "A member votes once in a term, and a candidate needs a majority.",
      paper: "Raft §5.2",
    },
  },
  "R1 elected by a quorum": {
    meaning: "A leader has the votes of a quorum in its term.",
    story: "election",
    words: {
      name: "elected by a majority",
      did: "became leader without the votes of a majority",
      harm: "The others can elect a second leader for the same term.",
      toChange: "A candidate may become leader only with votes from a majority in its current term.",
      paper: "Raft §5.2",
    },
  },
  "R2 one vote a term": {
    meaning: "A node never changes its vote within a term.",
    story: "vote",
    words: {
      name: "one vote per term",
      did: "changed its vote within a term",
      harm: "Two candidates can then win the same term.",
      toChange: "A member that has voted for one candidate votes for no other until the next term.",
      paper: "Raft §5.2",
    },
  },
  "R2 a vote is repeated": {
    meaning: "A candidate that asks again gets the vote that it was given before.",
    story: "vote",
    words: {
      name: "vote requests are idempotent",
      did: "rejected a candidate that it had already voted for",
      harm: "If the first response was lost, the candidate never learns that it has won.",
      toChange: "Grant the vote again if the same candidate repeats its request in the same term.",
      paper: "Raft §5.1",
    },
  },
  "R2 the vote survives a restart": {
    meaning: "After a restart, a node remembers the vote that it granted.",
    story: "vote",
    words: PERSISTENT_STATE,
  },
  "R3 terms grow": {
    meaning: "A node's term never decreases.",
    story: "vote",
    words: {
      name: "terms only grow",
      did: "went back to an earlier term",
      harm: "It can vote again in a term in which it has voted.",
      toChange: "Never adopt a lower term.",
      paper: "Raft §5.1",
    },
  },
  "R3 the term survives a restart": {
    meaning: "After a restart, a node's term is at least the term that it last announced.",
    story: "vote",
    words: PERSISTENT_STATE,
  },
  "R4 leader append-only": {
    meaning: "A leader never removes or replaces its own entries.",
    words: {
      name: "a leader keeps its log",
      did: "replaced entries in its own log while it was the leader",
      harm: "Entries that its followers hold, or that have committed, are lost.",
      toChange: "A leader only appends to its log.",
      paper: "Raft §5.3",
    },
  },
  "R5 log matching": {
    meaning: "Two logs with an entry of the same index and term are equal up to that entry.",
    words: {
      name: "log matching",
      did: "has a conflicting entry with the same index and term",
      harm: "Members that agree on an index and its term no longer agree on the preceding entries.",
      toChange: "A follower accepts entries only if its log matches prevLogIndex and prevLogTerm.",
      paper: "Raft §5.3",
    },
  },
  "R6 leader completeness": {
    meaning: "A leader holds every entry that committed in an earlier term.",
    story: "entry",
    words: {
      name: "leaders have all committed entries",
      did: "became leader without an entry that had committed",
      harm: "It overwrites that entry on its followers, so an acknowledged write is lost.",
      toChange:
        "Vote only for a candidate whose last entry has a later term, or the same term and at least the same index.",
      paper: "Raft §5.4.1",
    },
  },
  "R7 state machine safety": {
    meaning: "All nodes commit and apply the same entry at an index.",
    story: "entry",
    words: COMMIT_SAFETY,
  },
  "R7 entries are applied in order": {
    meaning: "Entries are applied by ascending index, without gaps.",
    story: "entry",
    words: COMMIT_SAFETY,
  },
  "R8 commit index grows": {
    meaning: "The commit index of a running node never decreases.",
    story: "entry",
    words: COMMIT_SAFETY,
  },
  "R8 commit within the log": {
    meaning: "The commit index never exceeds the last index of the log.",
    story: "entry",
    words: COMMIT_SAFETY,
  },
  "R8 commit after a restart": {
    meaning: "A recovered commit index covers only committed entries.",
    story: "entry",
    words: COMMIT_SAFETY,
  },
  "R9 own-term commit": {
    meaning: "A leader commits an entry by counting replicas only if the entry is from the current term.",
    story: "old-term-commit",
    words: {
      name: "only current-term entries commit by counting replicas",
      did: "committed an entry of an earlier term by counting its copies",
      harm: "A member without that entry can still be elected, and replace it (Figure 8 of the paper).",
      toChange: "Count replicas only for entries from the current term; earlier entries then commit indirectly.",
      paper: "Raft §5.4.2",
    },
  },
  "R10 commit is durable on a quorum": {
    meaning: "A committed entry is on the disks of a quorum.",
    story: "minority-commit",
    words: {
      name: "committed entries are stored on a majority",
      did: "committed an entry before a majority had it on disk",
      harm: "A member without that entry can be elected and overwrite it, so an acknowledged write is lost.",
      toChange: "Commit an entry when a majority has it on disk.",
      paper: "Raft §5.3",
    },
  },
  "R11 promises are durable": {
    meaning: "A message is sent only after the term, vote or entries that it confirms are on disk.",
    words: {
      name: "persist before responding",
      did: "confirmed a term, vote or entry before writing it to disk",
      harm: "If it crashes now, it loses state that other members rely on.",
      toChange: "Write term, vote and entries to disk before sending a message that confirms them.",
      paper: "Raft, Figure 2",
    },
  },
  "R12 votes for up-to-date logs": {
    meaning: "A node votes only for a candidate whose log is at least as up-to-date as its own.",
    words: {
      name: "votes for up-to-date logs",
      did: "voted for a candidate whose log is behind its own",
      harm: "A leader can then miss entries that have committed.",
      toChange: "Compare the terms of the last entries first, then the lengths of the logs.",
      paper: "Raft §5.4.1",
    },
  },
  "R13 matchIndex grows": {
    meaning: "A follower's matchIndex never decreases within a term.",
    words: MATCH_INDEX,
  },
  "R13 matchIndex is durable": {
    meaning: "A follower has synced the entries up to its matchIndex.",
    words: MATCH_INDEX,
  },
  "R14 only conflicts are removed": {
    meaning: "A follower truncates its log only where it conflicts with the leader's.",
    story: "entry",
    words: CONFLICTS,
  },
  "R14 committed entries stay": {
    meaning: "A node never truncates entries that it has committed.",
    story: "entry",
    words: CONFLICTS,
  },
  "R15 commit only what is verified": {
    meaning: "A follower commits only as far as its log is known to match the leader's.",
    story: "entry",
    words: COMMIT_SAFETY,
  },
  "R16 snapshot of what is committed": {
    meaning: "A snapshot covers only committed entries.",
    words: SNAPSHOT,
  },
  "R16 snapshot's last term": {
    meaning: "A snapshot has the term of its last entry.",
    words: SNAPSHOT,
  },
  "R16 snapshot's membership": {
    meaning: "A snapshot has the configuration that was in effect at its last entry.",
    words: SNAPSHOT,
  },
  "R17 compaction follows a snapshot": {
    meaning: "Compaction discards only entries that a snapshot covers.",
    words: SNAPSHOT,
  },
  "R18 stale messages change nothing": {
    meaning: "A message from an earlier term does not change the receiver's state.",
    words: STALE_MESSAGES,
  },
  "R18 nobody speaks for a later term": {
    meaning: "Except in PreVote, no message has a higher term than its sender.",
    words: STALE_MESSAGES,
  },
  "R19 a healed core commits": {
    meaning: "A healthy, connected majority commits a new entry within a time limit.",
    story: "stall",
    words: LIVENESS,
  },
  "R19 a healed core converges": {
    meaning: "The nodes of a healthy, connected majority catch up within a time limit.",
    story: "stall",
    words: LIVENESS,
  },
  "R19 no election without need": {
    meaning: "A healthy, connected majority keeps its leader.",
    story: "stall",
    words: LIVENESS,
  },
  "R20 no leader deposed without need": {
    meaning: "A follower that loses only its link to the leader doesn't depose the leader.",
    words: {
      name: "no unnecessary elections",
      did: "lost its leadership unnecessarily",
      harm: "Writes wait for each new leader.",
      toChange: "Reject vote requests while the leader is active.",
      paper: "Raft §6",
    },
  },
  "R21 a full link deposes no leader": {
    meaning: "A large entry on a slow link causes no election.",
    words: SATURATED_LINK,
  },
  "R21 entries are sent once": {
    meaning: "If no messages are lost, the leader sends a large entry to each follower only about once.",
    words: SATURATED_LINK,
  },
  "R22 a quorum confirms a read": {
    meaning:
      "Unless it holds a leader lease, a leader confirms a follower's read only after it has heard from a quorum.",
    words: {
      name: "confirmed reads",
      did: "served a read without hearing from a majority",
      harm: "Another leader may have committed newer writes.",
      toChange: "Confirm leadership with a majority before serving a read.",
      paper: "Raft §8",
    },
  },

  "M1 configurations overlap": {
    meaning: "Any two quorums of consecutive configurations share a node.",
    words: MEMBERSHIP_CHANGES,
  },
  "M2 one change at a time": {
    meaning: "A leader appends a configuration only after the previous one has committed.",
    words: MEMBERSHIP_CHANGES,
  },
  "M2 no change before a commit of the term": {
    meaning: "A leader appends a configuration only after an entry of its term has committed.",
    words: MEMBERSHIP_CHANGES,
  },
  "M3 last configuration in the log": {
    meaning: "A node uses the last configuration in its log, committed or not.",
    words: {
      name: "the latest configuration applies",
      did: "doesn't use the last configuration in its log",
      harm: "It counts the wrong members in a quorum.",
      toChange: "Use a configuration as soon as it is appended to the log.",
      paper: "Raft §6",
    },
  },
  "M5 a removed leader steps down": {
    meaning: "A leader steps down once its removal has committed.",
    words: {
      name: "removed leaders step down",
      did: "remains the leader after its removal",
      harm: "It leads a cluster that it no longer belongs to.",
      toChange: "Step down once the removal has committed.",
      paper: "Raft §6",
    },
  },
  "M8 no proposals while handing over": {
    meaning: "A leader accepts no proposal during a leadership transfer.",
  },

  "S2 equal states": {
    meaning: "Replicas that have applied the same entries have the same state.",
    words: EQUAL_STATES,
  },
  "S7 a snapshot gives the state back": {
    meaning: "Restoring a snapshot yields the state at its index.",
    words: SNAPSHOT,
  },

  "D1 synced writes survive": {
    meaning: "A restart recovers everything that was synced.",
    words: PERSISTENT_STATE,
  },
  "D2 applied entries are durable": {
    meaning: "A member applies only entries that its own disk holds.",
  },
} satisfies RuleFamily;
