// The bugs that can be injected into the test replica, each with its expected diagnosis and a scenario that exposes it.
import type { CauseKind } from "../../../src/lab/explain/course/mistakes.ts";

const IDS = ["0000", "0001", "0002", "0003", "0004"];

/**
 * Three partitions in a row. Each can leave the leader in the minority, and makes the clients look for a leader again.
 */
const SPLITS = [...[1, 3.5, 6].map((time) => ({ type: "part_hard", time })), { type: "part_end", time: 8 }];

/** The config overrides of each test scenario. */
export const WORLDS = {
  calm: { lifetime: 5, requests: 80 },
  /** A storm of redirects ends the run after 50 times `max_packets`. */
  "few-packets": { lifetime: 5, requests: 40, max_packets: 150 },
  crash: { events: [{ type: "kill_leader", time: 3 }] },
  "follower-crash": { events: [{ type: "kill_non_leader", time: 1 }] },
  /** The leader crashes before the followers have learned that its last puts are committed. */
  "busy-crash": { lifetime: 5, requests: 150, shared_keys: 2, events: [{ type: "kill_leader", time: 2 }] },
  splits: { events: SPLITS },
  "shared-splits": { shared_keys: 4, events: SPLITS },
  /** Two replicas miss entries, and return when the leader crashes. */
  lagging: {
    events: [
      { type: "part_easy", time: 1 },
      { type: "kill_leader", time: 3 },
      { type: "part_end", time: 3 },
    ],
  },
  /** The leader is cut off for two seconds. */
  isolation: {
    events: [
      { type: "part_oneway", time: 1, from: "leader", to: "others" },
      { type: "part_oneway", time: 1, from: "others", to: "leader" },
      { type: "part_end", time: 3 },
    ],
  },
  "power-failure": {
    events: [...IDS.map((replica) => ({ type: "kill", time: 3, replica })), { type: "restart", time: 3.5 }],
  },
} as const;

export type WorldName = keyof typeof WORLDS;

export const MISTAKES = {
  "answers-before-commit": { kind: "answer-before-commit", world: "splits" },
  "commits-on-minority": { kind: "commit-quorum", world: "splits" },
  "votes-for-outdated-log": { kind: "vote-without-log-check", world: "lagging" },
  "leads-with-minority": { kind: "election-quorum", world: "lagging" },
  "forgets-on-restart": { kind: "state-lost-in-restart", world: "power-failure" },
  "only-leader-applies": { kind: "entries-not-applied", world: "crash" },
  "keeps-first-value": { kind: "wrong-store", world: "calm" },
  "follower-answers-gets": { kind: "read-at-follower", world: "shared-splits" },
  "reads-without-majority": { kind: "read-at-deposed-leader", world: "shared-splits" },
  "reads-before-own-commit": { kind: "read-before-commit-in-term", world: "busy-crash" },
  "same-election-timeout": { kind: "fixed-timeout", world: "calm" },
  "ignores-votes": { kind: "votes-not-counted", world: "calm" },
  "needs-every-vote": { kind: "votes-not-counted", world: "crash" },
  "keeps-vote-in-new-term": { kind: "votes-withheld", world: "crash" },
  "never-suspects-leader": { kind: "no-election", world: "crash" },
  "never-steps-down": { kind: "no-step-down", world: "isolation" },
  "needs-every-follower": { kind: "commit-stalled", world: "follower-crash" },
  "never-backs-up": { kind: "no-backtracking", world: "lagging" },
  "never-answers-puts": { kind: "commit-stalled", world: "calm" },
  "redirects-to-itself": { kind: "wrong-redirect", world: "few-packets" },
  "answers-after-redirect": { kind: "protocol", world: "calm" },
  "omits-value": { kind: "protocol", world: "calm" },
} as const satisfies Record<string, { kind: CauseKind; world: WorldName }>;

export type Mistake = keyof typeof MISTAKES;

/** Bugs that the steps detect, but random runs rarely expose. */
export type RareMistake =
  | "sends-no-heartbeats"
  | "has-no-timers"
  | "never-resets-timer"
  | "accepts-older-terms"
  | "applies-one-late"
  | "votes-twice"
  | "forgets-own-vote"
  | "accepts-gaps"
  | "never-resends"
  | "sends-all-entries"
  | "backs-up-slowly"
  | "never-truncates"
  | "ignores-previous-term"
  | "applies-before-commit"
  | "compares-lengths"
  | "drops-held-requests"
  | "commits-older-terms"
  | "times-out-only-at-datagram"
  | "counts-older-votes"
  | "counts-voter-twice"
  | "cuts-at-every-append"
  | "cuts-at-append-with-entries"
  | "stores-entry-twice"
  | "confirms-whole-log"
  | "confirms-last-sent"
  | "counts-older-replies"
  | "drops-requests-without-leader"
  | "winner-forgets-requests"
  | "loser-forgets-requests";

/** Mistakes that fail no step. src/course/steps/untested.ts lists them. */
export type UnseenMistake =
  | "follower-waits-for-datagram"
  | "keeps-earlier-votes"
  | "confirms-log-length"
  | "keeps-entries-after-conflict"
  | "cuts-above-commit-index";

/** Designs that differ from the paper, but are safe. */
export type Habit = "fails-without-leader" | "applies-only-as-leader";

export type Deviation = Mistake | RareMistake | UnseenMistake | Habit;
