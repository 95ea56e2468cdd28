// The catalogue of mistakes that a diagnosis can name. The keys appear in reports, so they never change.

export interface Mistake {
  /** The mistake as a clause. */
  readonly mistake: string;
  /** The space-separated steps that test for this mistake, as arguments for `keelson course steps`. */
  readonly step?: string;
  /** How to check a replica for it by hand. */
  readonly check: string;
  /** Ends with the Raft paper's section, if there is one. */
  readonly advice: string;
}

export const MISTAKES = {
  "vote-without-log-check": {
    mistake: "voters don't compare the candidate's log with their own, or its vote request overstates that log",
    step: "shorter-log older-log",
    check: "print the last log term and index of both the voter and the candidate at every vote",
    advice:
      "Vote only for a candidate whose last entry has a higher term than yours, or the same term and an index at " +
      "least as high. A candidate's lastLogTerm is the term of its last entry, not its current term (§5.4.1).",
  },
  "double-vote": {
    mistake: "a replica votes more than once in a term",
    step: "one-vote",
    check: "print the term and the candidate at every vote",
    advice:
      "Remember the vote in votedFor, including a candidate's vote for itself, and clear it only when the term " +
      "increases (§5.2).",
  },
  "election-quorum": {
    mistake: "a candidate becomes the leader with votes from only a minority",
    step: "minority-loses late-vote",
    check: "print the voters when a candidate wins",
    advice:
      "Become the leader only after a majority of all replicas has granted a vote in the current term, and count " +
      "each voter once (§5.2).",
  },
  "commit-quorum": {
    mistake: "the leader commits an entry that only a minority has confirmed",
    step: "minority-waits late-reply",
    check: "print every match index when the commit index advances",
    advice: "Commit an entry only when a majority of all replicas has acknowledged that specific entry (§5.3).",
  },
  "answer-before-commit": {
    mistake: "the leader answers a put before it is committed",
    step: "minority-waits",
    check: "print the entry's index and the commit index whenever you acknowledge a put",
    advice: "Answer a put once it is committed and applied (§5.3).",
  },
  "apply-before-commit": {
    mistake: "a put is applied to the store before it is committed",
    step: "conflict",
    check: "print the entry's index and the commit index whenever the store changes",
    advice: "Apply a put to the store only once it is committed (§5.3).",
  },
  "entries-not-applied": {
    mistake: "followers don't apply committed entries, so a new leader's store lacks them",
    step: "survive",
    check: "print the commit index and the size of the store on a follower: both must grow",
    advice:
      "On every replica, advance the commit index to follow leaderCommit, and apply each committed entry in order " +
      "(§5.3).",
  },
  "read-before-commit-in-term": {
    mistake: "a new leader answers gets before it has committed an entry of its own term",
    step: "read-new-leader",
    check: "print the commit index and the last log index at that get, and see whether they differ",
    advice: "Append a no-op entry after winning an election, and delay gets until it is committed and applied (§8).",
  },
  "read-at-follower": {
    mistake: "a replica that is not the leader answers gets from its own store",
    step: "read-old-leader",
    check: "print the role at every get",
    advice: "Answer gets only on the leader; redirect them elsewhere (§8).",
  },
  "read-at-deposed-leader": {
    mistake: "a leader answers gets without checking that it is still the leader",
    step: "read-old-leader",
    check: "cut the leader off: it must stop answering gets",
    advice: "Before responding to a get, confirm your leadership with a majority in the current term (§8).",
  },
  "wrong-store": {
    mistake: "the key-value store does not match the committed puts",
    step: "store",
    check: "print each entry as it is applied, and the key and value of each get",
    advice: "Apply every committed entry once, in log order, and return the value of the requested key (§5.3).",
  },
  "unacknowledged-put": {
    mistake: "a leader applies a put of an earlier term, and does not acknowledge it",
    check: "print the MID of each entry that a leader applies, and of each ok response",
    advice: "Keep the client and the MID in each entry, and acknowledge every put that you apply as the leader.",
  },
  "answers-out-of-order": {
    mistake: "puts are acknowledged in a different order than they are applied",
    check: "print the entry's index whenever you acknowledge a put: it must increase",
    advice: "Acknowledge puts in log order: the course expects the value that was acknowledged last.",
  },
  "state-lost-in-restart": {
    mistake: "a replica forgets its term, vote or log when it restarts",
    check: "print the term, the vote and the last index at startup",
    advice: "Write term, vote and log to KEELSON_STATE_DIR before answering, and load them at startup (Figure 2).",
  },
  "timer-not-reset": {
    mistake: "AppendEntries requests don't reset the election timer",
    step: "stable-leader",
    check:
      "print the time since the last AppendEntries when an election starts, and see whether it is less than the " +
      "timeout",
    advice: "Reset the election timer on every AppendEntries request or heartbeat from the current leader (§5.2).",
  },
  "timeout-too-short": {
    mistake: "the election timeout is too short for the interval between the leader's messages",
    step: "stable-leader",
    check: "compare the shortest election timeout with the heartbeat interval",
    advice: "Make the shortest election timeout several times as long as the heartbeat interval (§5.6).",
  },
  "fixed-timeout": {
    mistake: "replicas use the same election timeout, or nearly so",
    step: "re-elect",
    check: "print each election timeout: they must differ",
    advice: "Choose a new random timeout for each election, from a range much wider than a round trip (§5.2).",
  },
  "no-heartbeats": {
    mistake: "an idle leader sends no heartbeats",
    step: "heartbeat",
    check: "print each heartbeat, and check that waiting for a datagram has a timeout",
    advice: "Send AppendEntries to every follower several times per election timeout, even without new entries (§5.2).",
  },
  "blocking-receive": {
    mistake: "the replica waits for a datagram without a timeout, so its timers fire only when a message arrives",
    step: "heartbeat",
    check: "print the time in each iteration of the main loop while no client sends requests",
    advice: "Wait for a datagram only until the next timer is due, for example by passing a timeout to select (§5.2).",
  },
  "no-election": {
    mistake: "the election timer does not fire, or fires too late",
    step: "re-elect",
    check:
      "print each election timeout: the timer must fire on followers and candidates, even if no datagram arrives, " +
      "and neither a client's request nor a rejected vote request may reset it",
    advice:
      "Start an election if you hear from no leader within the election timeout, and start another if that " +
      "election has no winner (§5.2).",
  },
  "requests-delay-election": {
    mistake: "a client's request resets the election timer",
    check: "print the type of each message that resets the timer",
    advice: "Reset the election timer only when you hear from the leader, grant a vote or start an election (§5.2).",
  },
  "term-not-increased": {
    mistake: "a candidate keeps its term when it starts another election",
    check: "print the term at each election timeout: it must increase",
    advice: "Increase the term at the start of every election, so that the voters can vote again (§5.2).",
  },
  "votes-not-counted": {
    mistake: "the candidate does not recognize the votes, gives up too early, or waits for more than a majority",
    step: "re-elect",
    check: "print each vote that the candidate counts, and the number that it needs",
    advice:
      "Handle the message type of vote replies, and remain a candidate until you see a leader or a higher term. " +
      "Become the leader as soon as a majority has voted, including the candidate (§5.2).",
  },
  "votes-withheld": {
    mistake: "voters withhold votes that they should grant, or vote requests understate the candidate's log",
    step: "re-elect",
    check: "print votedFor, and the last log term and index of both replicas, whenever you reject a vote request",
    advice:
      "Clear votedFor when the term increases. Send the term and index of your last entry in each vote request, " +
      "and vote for the first candidate whose log is at least as up-to-date as yours (§5.2, §5.4.1).",
  },
  "no-step-down": {
    mistake: "a leader does not step down when it sees a higher term",
    step: "step-down",
    check: "print the role after each message with a higher term",
    advice: "On any message with a higher term, adopt that term and become a follower (§5.1).",
  },
  "stale-term-accepted": {
    mistake: "a replica accepts messages from an older term",
    step: "step-down",
    check: "print the message's term and your own term for every AppendEntries request",
    advice: "Reject every message whose term is lower than the current one (§5.1).",
  },
  "no-backtracking": {
    mistake: "the leader repairs a follower's log too slowly, or not at all",
    step: "catch-up long-catch-up",
    check: "print the follower's nextIndex after every rejection: it must decrease quickly",
    advice:
      "After a rejection, decrease the follower's nextIndex, and immediately resend the entries from there in " +
      "batches (§5.3).",
  },
  "no-consistency-check": {
    mistake: "a follower accepts entries although it lacks the entry before them",
    step: "catch-up",
    check: "print prevLogIndex and the follower's last index whenever it accepts entries",
    advice: "Reject an AppendEntries request unless your log has an entry with prevLogTerm at prevLogIndex (§5.3).",
  },
  "wrong-previous-entry": {
    mistake: "prevLogIndex and prevLogTerm don't describe the leader's entry just before the new ones",
    check: "print both fields, and the term at that index in both logs, at every rejection",
    advice: "Send nextIndex - 1 as prevLogIndex, and the term of that entry as prevLogTerm (§5.3).",
  },
  "no-truncation": {
    mistake: "a follower keeps entries that conflict with the leader's",
    step: "conflict",
    check: "print the logs after a change of leader: they must become equal",
    advice: "When an entry conflicts with the leader's, delete it and all that follow (§5.3).",
  },
  "no-retransmission": {
    mistake: "the leader sends each entry only once",
    step: "lost-messages",
    check: "print the entries in each AppendEntries request to a follower that missed an entry",
    advice: "Send entries again until the follower confirms them (§5.3).",
  },
  "commit-stalled": {
    mistake: "the leader does not commit or respond to puts that a majority has acknowledged",
    step: "majority-suffices",
    check: "print every matchIndex and the commit index after each AppendEntries reply",
    advice:
      "Commit an entry from the current term as soon as a majority has it, including the leader, and then respond " +
      "to the client (§5.3).",
  },
  "no-replication": {
    mistake: "the leader does not send puts to the other replicas",
    step: "survive",
    check: "print the entries in each AppendEntries request",
    advice:
      "Send every put to the other replicas, and check that its key and value are included in the JSON message (§5.3).",
  },
  "oversized-datagram": {
    mistake: "a message is too large for a datagram or the receiver's buffer",
    step: "long-catch-up",
    check: "print the size of each message",
    advice:
      "Limit the entries per append, and use a receive buffer of 65,535 bytes. By default, macOS sends at most " +
      "9,216 bytes per datagram.",
  },
  "wrong-redirect": {
    mistake: "redirects don't name the leader",
    step: "redirect",
    check: "print the leader field of each redirect",
    advice:
      "Serve requests on the leader. On other replicas, send a redirect with the leader's ID in the leader field. " +
      "Queue requests while no leader is known.",
  },
  "requests-dropped": {
    mistake: "a replica never answers requests that it cannot serve",
    step: "held-requests",
    check: "print the pending requests whenever the leader changes",
    advice:
      "Queue each request that you cannot serve, and serve or redirect it once a leader is known, because clients " +
      "never retry an unanswered request. A leader should step down if no majority responds within an election timeout.",
  },
  "fail-answers": {
    mistake: 'a replica answers "fail" while no leader is known',
    step: "no-leader",
    check: 'print the current leader whenever you respond with "fail"',
    advice: "Hold requests while no leader is known, and serve or redirect them once there is one.",
  },
  "leader-fails-requests": {
    mistake: 'the leader answers "fail" to a valid request, such as a put of an existing key or a get of a missing one',
    check: 'print the request and the reason whenever you respond with "fail"',
    advice: 'Let a put replace an existing value, and respond to a get of a missing key with "ok" and an empty value.',
  },
  "duplicate-responses": {
    mistake: "a request gets more than one response",
    check: "print the MID and the role at each response",
    advice: "Respond to each MID only once. A redirect or a failure counts as its response.",
  },
  "waits-for-timer": {
    mistake: "the leader waits for a timer or a heartbeat before it sends entries, resends lost ones, or responds",
    check: "print the time when a request arrives, when its entry is sent, when it is committed, and when you respond",
    advice: "Send a new entry immediately, and respond as soon as it is committed.",
  },
  "too-many-messages": {
    mistake: "the replicas send more messages than the config allows",
    check: "count the messages by type with keelson trace stats",
    advice: "Send heartbeats less often, and batch several entries into one AppendEntries request.",
  },
} as const satisfies Record<string, Mistake>;

export type MistakeKind = keyof typeof MISTAKES;

/** A mistake, or one of: a crash, a hang, a protocol violation, a failed step, or insufficient evidence. */
export type CauseKind = MistakeKind | "crash" | "silent-replica" | "protocol" | "failed-step" | "unknown";

export function isMistake(kind: CauseKind): kind is MistakeKind {
  return kind in MISTAKES;
}

export function mistakeOf(kind: MistakeKind): Mistake {
  return MISTAKES[kind];
}
