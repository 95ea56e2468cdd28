// Common mistakes, most of them from students' replicas, re-created as edits of examples/replica.
import type { Edits } from "./virtual-example.ts";

const HANDLE_MESSAGE = "function handleMessage(message: Incoming): void {";
const FAIL = 'return send(request.src, { type: "fail", MID: request.MID });';
const STORE_PUT = 'if (request.type === "put") store.set(request.key, request.value);';
const LOG_CHECK = "if (termAt(append.prevLogIndex) !== append.prevLogTerm) return refuse(append);";
const CANDIDATE_TIMEOUT = 'case "candidate":\n      return startElection();';

export const MISTAKES = {
  /** A voter requires both a last term and a last index that are at least its own. */
  "vote-needs-both": [
    [
      "if (lastLogTerm !== ownLastTerm) return lastLogTerm > ownLastTerm;",
      "if (lastLogTerm < ownLastTerm) return false;",
    ],
  ],
  /** Every message resets the election timer, including a client's request. */
  "requests-reset-timer": [[HANDLE_MESSAGE, `${HANDLE_MESSAGE} if (node.role !== "leader") resetElectionTimer();`]],
  /** A follower appends every entry, without looking at its log. */
  "appends-blindly": [
    [LOG_CHECK, ""],
    ["  storeEntries(append);", "stateMachine.log.push(...append.entries);"],
  ],
  /** Followers respond to the clients too, when they apply an entry. */
  "followers-respond": [['if (node.role !== "leader") return;', ""]],

  /** A heartbeat clears the vote, and a new term does not. */
  "heartbeat-clears-vote": [
    ["  voting.votedFor = undefined;\n", ""],
    ["voting.leader = append.src;", "voting.leader = append.src; voting.votedFor = undefined;"],
  ],
  /** A candidate becomes a follower at any message of its own term, even a vote. */
  "yields-to-equal-term": [
    [
      HANDLE_MESSAGE,
      `${HANDLE_MESSAGE} if (node.role === "candidate" && message.term >= voting.currentTerm) node.role = "follower";`,
    ],
  ],
  /** Only a follower starts an election, so a candidate that loses waits for ever. */
  "candidate-never-retries": [[CANDIDATE_TIMEOUT, 'case "candidate": return resetElectionTimer();']],
  /** Vote requests always describe an empty log. */
  "vote-request-lacks-log": [
    ["lastLogIndex: lastIndex(),", "lastLogIndex: 0,"],
    ["lastLogTerm: termAt(lastIndex()),", "lastLogTerm: 0,"],
  ],
  /** A higher term is adopted, but a leader keeps its role. */
  "leader-adopts-term": [
    [
      'if (node.role === "leader") resetElectionTimer();',
      'if (node.role === "leader") return void (voting.currentTerm = term);',
    ],
  ],
  /** The leader counts a majority of the followers that have responded recently. */
  "majority-of-living": [
    [
      "if (reply.success) handleConfirmation",
      "follower.heardAt = performance.now(); if (reply.success) handleConfirmation",
    ],
    [
      "if (isMajority(1 + followersWithEntry.length))",
      "const living = [...leaderView.values()].filter(({ heardAt = Infinity }) => heardAt > performance.now() - 500);" +
        "if (1 + followersWithEntry.length > (1 + living.length) / 2)",
    ],
  ],
  /** Each successful reply advances a follower by one entry, whatever it confirms. */
  "reply-counts-one": [
    [
      "handleConfirmation(follower, reply.matchIndex)",
      "handleConfirmation(follower, Math.min(follower.nextIndex, lastIndex()))",
    ],
  ],
  /** A put of an existing key gets "fail". */
  "overwrite-fails": [
    [STORE_PUT, `if (request.type === "put" && store.has(request.key) && node.role === "leader") ${FAIL} ${STORE_PUT}`],
  ],
  /** A put that finds no leader starts an election, and is forgotten. */
  "request-starts-election": [
    ["node.heldRequests.push(request);\n  }\n}\n\nfunction releaseHeld", "startElection();}}\nfunction releaseHeld"],
  ],
  /** The winner sends one heartbeat, and no more. */
  "one-heartbeat": [['case "leader":\n      return sendAppends();', 'case "leader": return resetHeartbeatTimer();']],
  /** A follower that has redirected a request goes on to respond with "fail". */
  "no-return-after-redirect": [
    [
      'send(request.src, { type: "redirect", MID: request.MID });',
      `send(request.src, { type: "redirect", MID: request.MID }); ${FAIL}`,
    ],
  ],
  /** Only the first election increases the term. */
  "term-stays": [["voting.currentTerm += 1;", "voting.currentTerm ||= 1;"]],
  /** The leader sends its current term as prevLogTerm. */
  "previous-term-is-current": [
    ["prevLogTerm: termAt(nextIndex - 1),", "prevLogTerm: nextIndex === 1 ? 0 : voting.currentTerm,"],
  ],
  /** The leader sends new entries only with its next heartbeat. */
  "waits-for-heartbeat": [
    [
      "  stateMachine.log.push(entry);\n  sendAppends();",
      "stateMachine.log.push(entry); if (!entry.request) sendAppends();",
    ],
  ],
} as const satisfies Record<string, Edits>;
