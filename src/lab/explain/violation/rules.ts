// The simulator's rules in plain words. docs/simulator.md defines them.

export interface RuleWords {
  /** What the rule protects: "fresh reads". */
  readonly name: string;
  /** The violation, as a predicate that follows a replica's name. */
  readonly did: string;
  /** Its consequence. */
  readonly harm: string;
  readonly toChange: string;
  /** The section of the Raft paper. */
  readonly paper?: string;
}

const REMEMBERED: RuleWords = {
  name: "a restart forgets nothing",
  did: "forgot in a restart what it had promised",
  harm: "It can vote a second time in the same term, and then two members lead it.",
  toChange: "Store term and vote before answering, and load them at the start.",
  paper: "Raft, Figure 2",
};
const COMMITTED: RuleWords = {
  name: "commits are final",
  did: "called an entry committed that may still be replaced",
  harm: "A client would be told that its write is safe, and could lose it.",
  toChange:
    "A follower commits only what its leader has committed, and only as far as the leader's message has verified its log.",
  paper: "Raft §5.3",
};
const SNAPSHOT: RuleWords = {
  name: "snapshots are exact",
  did: "has a snapshot that doesn't fit its log",
  harm: "A member that starts from it has another state than the others.",
  toChange: "A snapshot stands for exactly the committed entries up to its index, with their term and members.",
  paper: "Raft §7",
};
const MEMBERS: RuleWords = {
  name: "one change of members at a time",
  did: "changed the members too early",
  harm: "Two majorities can then exist that share no member, each with a leader of its own.",
  toChange: "Begin a change only after the last one, and an entry of the leader's own term, have committed.",
  paper: "Raft §6",
};
const EQUAL_STATES: RuleWords = {
  name: "equal logs make equal states",
  did: "has another state than a member with the same log",
  harm: "Clients get different answers from different members.",
  toChange: "Apply the same entries in the same order everywhere, and let nothing else change the state.",
  paper: "Raft §5.3",
};

/** Keyed by a pattern for the start of the rule's name. The first match counts. */
const RULES: readonly (readonly [string, RuleWords])[] = [
  [
    "R1 elected",
    {
      name: "elected by a majority",
      did: "leads without the votes of a majority",
      harm: "The others can elect a second leader for the same term.",
      toChange: "A candidate leads only with the votes of a majority, given in this very term.",
      paper: "Raft §5.2",
    },
  ],
  [
    "R1",
    {
      name: "one leader per term",
      did: "leads a term that has another leader",
      harm: "Both can commit different entries in the same place.",
      toChange: "A member votes once in a term, and a candidate needs a majority.",
      paper: "Raft §5.2",
    },
  ],
  ["R2 the vote survives", REMEMBERED],
  [
    "R2 a vote is repeated",
    {
      name: "a vote is repeated",
      did: "refused a vote that it had given",
      harm: "If the first answer was lost, the candidate never learns that it has won.",
      toChange: "Answer yes to the same candidate again.",
      paper: "Raft §5.1",
    },
  ],
  [
    "R2",
    {
      name: "one vote per term",
      did: "changed its vote within a term",
      harm: "Two candidates can then win the same term.",
      toChange: "A member that has voted for one candidate votes for no other until the next term.",
      paper: "Raft §5.2",
    },
  ],
  ["R3 the term survives", REMEMBERED],
  [
    "R3",
    {
      name: "terms only grow",
      did: "went back to an earlier term",
      harm: "It can vote again in a term in which it has voted.",
      toChange: "Never take over a lower term.",
      paper: "Raft §5.1",
    },
  ],
  [
    "R4",
    {
      name: "a leader keeps its log",
      did: "replaced entries in its own log while it led",
      harm: "Entries that its followers hold, or that have committed, are lost.",
      toChange: "A leader only appends to its log.",
      paper: "Raft §5.3",
    },
  ],
  [
    "R5",
    {
      name: "equal logs",
      did: "has another entry in the same place and term than the others",
      harm: "Members that agree on an index and its term no longer agree on what is before it.",
      toChange: "A follower takes entries only if the entry before them has the same index and term.",
      paper: "Raft §5.3",
    },
  ],
  [
    "R6",
    {
      name: "leaders have everything that committed",
      did: "leads without an entry that had committed",
      harm: "It replaces that entry on the others: a confirmed write is lost.",
      toChange:
        "Vote only for a candidate whose last entry has a later term, or the same term and at least the same index.",
      paper: "Raft §5.4.1",
    },
  ],
  ["R7", COMMITTED],
  ["R8", COMMITTED],
  [
    "R9",
    {
      name: "only entries of the own term commit by counting",
      did: "committed an entry of an earlier term by counting its copies",
      harm: "A member without that entry can still be elected, and replace it (Figure 8 of the paper).",
      toChange: "Count copies only for entries of the leader's own term; older ones commit with them.",
      paper: "Raft §5.4.2",
    },
  ],
  [
    "R10",
    {
      name: "a majority has what is committed",
      did: "committed an entry before a majority had it on disk",
      harm: "A member without that entry can be elected, and replace it: a confirmed write is lost.",
      toChange: "Commit an entry when a majority has it on disk.",
      paper: "Raft §5.3",
    },
  ],
  [
    "R11",
    {
      name: "promises are on disk first",
      did: "made a promise that was not on its disk yet",
      harm: "If it crashes now, it forgets the promise, and others rely on it.",
      toChange: "Write term, vote and entries to the disk before the message leaves that promises them.",
      paper: "Raft, Figure 2",
    },
  ],
  [
    "R12",
    {
      name: "votes for up-to-date logs",
      did: "voted for a candidate whose log is behind its own",
      harm: "A leader can then miss entries that have committed.",
      toChange: "Compare the terms of the last entries first, then the lengths of the logs.",
      paper: "Raft §5.4.1",
    },
  ],
  [
    "R13",
    {
      name: "leaders know what followers have",
      did: "is wrong about the entries that a follower holds",
      harm: "It can count copies that don't exist, or send the same entries for ever.",
      toChange: "Take over a confirmation only if it belongs to this term and says more than the last one.",
      paper: "Raft §5.3",
    },
  ],
  [
    "R14",
    {
      name: "only conflicts are removed",
      did: "removed entries that the leader has, too",
      harm: "The leader counts them as stored: a confirmed write can be lost.",
      toChange: "Remove entries only from the first one on whose term differs from the leader's.",
      paper: "Raft §5.3",
    },
  ],
  ["R15", COMMITTED],
  ["R16", SNAPSHOT],
  ["R17", SNAPSHOT],
  [
    "R18",
    {
      name: "old messages change nothing",
      did: "acted on a message of another term",
      harm: "What was true in one term can be false in the next.",
      toChange: "Ignore messages of earlier terms, and tell their sender the current one.",
      paper: "Raft §5.1",
    },
  ],
  [
    "R19",
    {
      name: "a healed cluster works",
      did: "doesn't get on, though a majority can talk",
      harm: "Clients wait, though nothing prevents an answer.",
      toChange:
        "A majority that can talk must find a leader: a leader that reaches no majority steps down, and members that hear none elect another.",
    },
  ],
  [
    "R20",
    {
      name: "no election without need",
      did: "lost its leadership without need",
      harm: "Writes wait for each new leader.",
      toChange: "Refuse votes while a leader is heard.",
      paper: "Raft §6",
    },
  ],
  [
    "R21",
    {
      name: "a full link costs only time",
      did: "let a large entry hold up its heartbeats, or sent it again",
      harm: "Large writes fail on a slow link.",
      toChange: "Let heartbeats overtake entries, and send entries again only after a loss.",
      paper: "Raft §5.6",
    },
  ],
  ["M1", MEMBERS],
  ["M2", MEMBERS],
  [
    "M3",
    {
      name: "the newest list of members counts",
      did: "uses another list of members than the last one in its log",
      harm: "It counts votes and copies of members that don't decide.",
      toChange: "Use a list of members from the moment it is in the log.",
      paper: "Raft §6",
    },
  ],
  [
    "M5",
    {
      name: "removed leaders step down",
      did: "goes on leading after its removal",
      harm: "It decides for members that it no longer belongs to.",
      toChange: "Step down when the own removal has committed.",
      paper: "Raft §6",
    },
  ],
  [
    "(?:L1|linearizable)",
    {
      name: "answers fit together",
      did: "gave an answer that fits nowhere",
      harm: "No order of the operations explains all answers.",
      toChange:
        "Every answer must be true at some moment between question and answer, and every write must happen once.",
      paper: "Raft §8",
    },
  ],
  [
    "L2",
    {
      name: "confirmed writes stay",
      did: "confirmed a write that never committed",
      harm: "The client relies on a write that can be lost.",
      toChange: "Answer a write when its entry has committed.",
      paper: "Raft §5.3",
    },
  ],
  [
    "L3",
    {
      name: "refused writes don't happen",
      did: "refused a write that took effect",
      harm: "The client sends it again, and it happens twice.",
      toChange: "Refuse only what is certainly in no log.",
    },
  ],
  [
    "L4",
    {
      name: "each write happens once",
      did: "applied the same write twice",
      harm: "A request that was sent again counts as a second one.",
      toChange: "Remember each client's last request, and answer a repeated one from memory.",
      paper: "Raft §8",
    },
  ],
  [
    "L5",
    {
      name: "fresh reads",
      did: "answered from an old state",
      harm: "A client can miss what it has written itself.",
      toChange:
        "Before a read is answered, a majority must confirm the leader, and what had committed by then must be applied.",
      paper: "Raft §8",
    },
  ],
  ["S2", EQUAL_STATES],
  ["equal logs make", EQUAL_STATES],
  ["S7", SNAPSHOT],
  ["D1", REMEMBERED],
];

export function ruleWords(name: string): RuleWords | undefined {
  return RULES.find(([beginning]) => new RegExp(`^${beginning}\\b`).test(name))?.[1];
}
