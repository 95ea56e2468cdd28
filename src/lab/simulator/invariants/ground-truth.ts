// The ground truth: the global history of a run, which no single replica can know. The invariants compare each replica
// with it.
//
// For example, `leaderOf` keeps the leader of term 3 after that node has crashed and forgotten it. If another node ever
// leads term 3, election safety is violated, although the two never led at the same time.
import type { Entry, HardState, LogIndex, Membership, Term } from "../../../raft/index.ts";
import type { RuleName } from "../../rules/index.ts";
import { HASH_START } from "../hash.ts";
import { RuleBroken } from "../violation.ts";

/** The first entry that was committed at an index. It must never change. */
export interface CommittedEntry {
  readonly term: Term;
  /** Hash of the whole log up to here. */
  readonly hash: number;
  /** The term of the leader that committed it: leaders of later terms must have it. */
  readonly committedIn: Term;
  /** The state hash after this entry, from the first replica that applied it. */
  stateHash: number | undefined;
}

export interface GroundTruth {
  /** Replica numbers by id. */
  readonly replicaNumbers: Map<string, number>;
  readonly leaderOf: Map<Term, string>;
  /** The candidate of every vote that was sent, keyed by term and voter. */
  readonly votes: Map<number, string>;
  /** The end of each candidate's log when it requested votes, keyed by term and candidate. */
  readonly candidateLogs: Map<number, { readonly lastIndex: LogIndex; readonly lastTerm: Term }>;
  /** The hash of the log up to each entry, keyed by term and index. */
  readonly prefixHashes: Map<number, number>;
  /** The newest synced hard state of each replica. */
  readonly hardStates: Map<number, HardState>;
  /** The highest matchIndex that a leader has recorded, keyed by term and follower. */
  readonly matchIndexes: Map<number, LogIndex>;
  /** The committed entries. The one with index i is at position i - 1. */
  readonly committed: CommittedEntry[];
  /** The committed memberships, oldest first, each from its index on. */
  readonly memberships: { readonly index: LogIndex; readonly membership: Membership }[];
  /** Every membership entry that has appeared in a Ready, keyed by index and term. */
  readonly membershipEntries: Map<number, Extract<Entry, { type: "membership" }>>;
}

export function newGroundTruth(nodes: readonly string[], firstMembership: Membership): GroundTruth {
  return {
    replicaNumbers: new Map(nodes.map((id, number) => [id, number])),
    leaderOf: new Map(),
    votes: new Map(),
    candidateLogs: new Map(),
    prefixHashes: new Map(),
    hardStates: new Map(),
    matchIndexes: new Map(),
    committed: [],
    memberships: [{ index: 0, membership: firstMembership }],
    membershipEntries: new Map(),
  };
}

/** Packs two numbers, such as a term and a replica number, into one map key. Both must be below 2^26. */
export function packKey(one: number, other: number): number {
  return one * 0x4000000 + other;
}

/** Extracts the replica number from `packKey(term, replica)`. */
export function unpackReplica(key: number): number {
  return key % 0x4000000;
}

/** Returns the hash of the committed log up to `index`, or NaN (which equals nothing) if it is not committed. */
export function committedHash({ committed }: GroundTruth, index: LogIndex): number {
  return index === 0 ? HASH_START : (committed[index - 1]?.hash ?? Number.NaN);
}

/** The membership that the committed entries up to `index` imply. */
export function committedMembership(truth: GroundTruth, index = Number.POSITIVE_INFINITY): Membership {
  const step = truth.memberships.findLast((candidate) => candidate.index <= index);
  if (step === undefined) throw new RangeError(`no membership at index ${index}`);
  return step.membership;
}

/**
 * The memberships that may still be committed. No log needs to hold them now: a message or an unsynced write can bring
 * one back.
 */
export function pendingMemberships({ committed, membershipEntries }: GroundTruth): Membership[] {
  const lastTerm = committed.at(-1)?.term ?? 0;
  return [...membershipEntries.values()]
    .filter(({ index, term }) => index > committed.length && term >= lastTerm)
    .map(({ membership }) => membership);
}

/** "n1 n2", or "n1 n2 and n3" in a joint configuration. */
export function votersText({ voters, votersOutgoing }: Membership): string {
  return `${voters.join(" ")}${votersOutgoing.length > 0 ? ` and ${votersOutgoing.join(" ")}` : ""}`;
}

/** Reports a violated invariant. */
export function violated(rule: RuleName, detail: string): never {
  throw new RuleBroken("ghost", rule, detail);
}
