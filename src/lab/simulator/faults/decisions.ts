// Decisions: everything that a seed chooses after the settings, as plain JSON.
//
// A run is determined by its settings, its seed (each node picks its own election timeouts) and its decisions. Every
// decision is a departure from a default: without decisions there are no requests and no faults, and every message
// takes `delayMs`. So any subset of a recorded list is a valid run, which is what shrinking relies on. A decision about
// an event that doesn't occur, such as the 90th message on a link that carries 50, is skipped.
import type { PeerMessage } from "../../../db/replica/index.ts";
import type { MembershipChange } from "../../../raft/index.ts";
import type { CallRequest } from "../calls/call.ts";
import type { WriteKind } from "../core/command.ts";

/**
 * A client's request. A cas writes `value` if the key holds `expected`; a create, if the key doesn't exist. The core
 * has no delete and no create, the database no append.
 */
export interface OperationRequest {
  readonly kind: "get" | WriteKind | "delete" | "create";
  readonly key: number;
  readonly value?: string;
  readonly expected?: string;
}

/** A request of a lease holder or an operator to a member. Members are given by name. */
export type MemberRequest =
  | { readonly kind: "lease-grant"; readonly lease: number; readonly ttlSeconds: number }
  | { readonly kind: "lease-keep-alive"; readonly lease: number }
  | { readonly kind: "lease-revoke"; readonly lease: number }
  /**
   * Puts all keys in one revision. They are attached to `lease`, keep their lease ("same"), or are detached (absent).
   * With `pastRevision` it also reads the first key at that revision.
   */
  | {
      readonly kind: "put-held";
      readonly keys: readonly string[];
      readonly value: string;
      readonly lease?: number | "same";
      readonly pastRevision?: number;
    }
  | { readonly kind: "delete-held"; readonly from: string; readonly to: string }
  /** Acquires a free lock: creates the key `lock`, attached to the lease. */
  | { readonly kind: "lock"; readonly lock: string; readonly lease: number }
  /** A fenced write: puts a key only if the lock still has the revision at which this lease acquired it. */
  | {
      readonly kind: "put-locked";
      readonly lock: string;
      readonly lease: number;
      readonly key: string;
      readonly value: string;
    }
  | { readonly kind: "compact"; readonly revision: number }
  /** Creates the user ann, and turns authentication on. */
  | { readonly kind: "users" }
  /** Grants or revokes the user ann's permission to write the key "guarded". */
  | { readonly kind: "permission"; readonly isAllowed: boolean }
  | { readonly kind: "put-as-ann"; readonly value: string }
  | { readonly kind: "member-add"; readonly id: string; readonly isLearner: boolean }
  | { readonly kind: "member-promote" | "member-remove"; readonly id: string }
  | CallRequest;

/** A timed action of the safety phase. Nodes and clients are given by name ("n1", "c1"), and times in virtual ms. */
export type Action = { readonly at: number } & (
  | { readonly type: "operation"; readonly client: string; readonly node: string; readonly request: OperationRequest }
  /**
   * Crashes the process, which restarts after `downMs`. `damage` seeds whether the machine loses power, and which
   * unsynced writes survive. Without it, power is lost, and none survive.
   */
  | { readonly type: "crash"; readonly node: string; readonly downMs: number; readonly damage?: number }
  /** Kills the process and erases its disk. The node never restarts. */
  | { readonly type: "wipe"; readonly node: string }
  | { readonly type: "pause"; readonly node: string; readonly ms: number }
  /** Replaces the set of cut links ("n1>n2"). An empty list heals the network. */
  | { readonly type: "partition"; readonly cut: readonly string[] }
  /** Messages on the link are delayed until the clog ends. */
  | { readonly type: "clog"; readonly link: string; readonly ms: number }
  /** Holds back messages of this type at the receiving node. A node has at most one hold at a time. */
  | { readonly type: "hold"; readonly node: string; readonly message: HoldableType }
  /** Delivers the oldest `count` held messages. Without `count`, delivers all of them and ends the hold. */
  | { readonly type: "release"; readonly node: string; readonly count?: number }
  /** Blocks newly started steps of these kinds until `ms` from now. A crash ends the stall. */
  | { readonly type: "stall"; readonly node: string; readonly steps: readonly TimedStep[]; readonly ms: number }
  | { readonly type: "membership"; readonly node: string; readonly changes: readonly MembershipChange[] }
  | { readonly type: "transfer"; readonly node: string; readonly target: string }
  | { readonly type: "campaign"; readonly node: string }
  /** Notifies the node that the process of `dead` has exited. The notice may be late, or wrong. */
  | { readonly type: "death-notice"; readonly node: string; readonly dead: string }
  | { readonly type: "request"; readonly node: string; readonly request: MemberRequest }
  /** A watcher ("w1") moves to this member. */
  | { readonly type: "watch"; readonly watcher: string; readonly node: string }
  /** Damages a WAL segment that the member keeps only for a follower. `seed` chooses the segment and the damage. */
  | { readonly type: "damage"; readonly node: string; readonly seed: number }
);

/** The message types that can be held. Each response type maps to its request type. */
export const REQUEST_OF = {
  AppendEntries: undefined,
  AppendEntriesResponse: "AppendEntries",
  InstallSnapshot: undefined,
  PreVoteResponse: "PreVote",
  RequestVoteResponse: "RequestVote",
  ReadIndexRequest: undefined,
  ReadIndexResponse: "ReadIndexRequest",
  ProposalsForwarded: undefined,
  ProposalsRefused: "ProposalsForwarded",
  LeasesAsked: undefined,
  LeasesAnswered: "LeasesAsked",
  StoreChunkResponse: "StoreChunk",
} as const satisfies Partial<Record<PeerMessage["type"], PeerMessage["type"] | undefined>>;
export type HoldableType = keyof typeof REQUEST_OF;

/** An action without its time. */
export type UntimedAction = Action extends infer Each ? (Each extends Action ? Omit<Each, "at"> : never) : never;

/**
 * The boundaries between two steps at which a process can crash. Only the database has background work and installs
 * stores.
 */
export const boundaries = [
  "before sending",
  "before persisting",
  "after persisting",
  "in the background",
  "after installing",
  "before applying",
  "after applying",
] as const;
export type Boundary = (typeof boundaries)[number];

export function isBoundary(why: string): why is Boundary {
  return boundaries.some((boundary) => boundary === why);
}

/**
 * The operations that take virtual time: syncing the log, applying committed entries, background disk work, and making
 * the store's changes durable. `core` uses "sync" and "apply", and `members` uses all but "apply".
 */
export type TimedStep = "sync" | "apply" | "background" | "flush";

/** A fault of the n-th event of its kind, counted from 1 over the whole run. */
export type Incident =
  /** The delays of the copies of the n-th message on a link, in ms. An empty list loses the message. */
  | { readonly type: "message"; readonly link: string; readonly n: number; readonly arrivesAfter: readonly number[] }
  /** The node's n-th step of a kind takes this long. */
  | { readonly type: "slow"; readonly node: string; readonly step: TimedStep; readonly n: number; readonly ms: number }
  /** The node's n-th sync fails. The process exits; the machine keeps its power. */
  | {
      readonly type: "sync-error";
      readonly node: string;
      readonly n: number;
      readonly downMs: number;
      readonly damage?: number;
    }
  /**
   * At the node's n-th start one bit is misread; `damage` seeds which. The next start, after `downMs`, reads the disk
   * correctly.
   */
  | {
      readonly type: "misread";
      readonly node: string;
      readonly n: number;
      readonly downMs: number;
      readonly damage?: number;
    }
  /** The process dies when it passes this boundary for the n-th time. */
  | {
      readonly type: "die";
      readonly node: string;
      readonly boundary: Boundary;
      readonly n: number;
      readonly downMs: number;
      readonly damage?: number;
    };

/**
 * The nodes that stay faulty in the liveness phase. Skipped if the others would not be a quorum of every configuration
 * in use.
 */
export interface Outsiders {
  readonly type: "outsiders";
  /** down: not running. isolated: can neither send nor receive. deaf: can only send. mute: can only receive. */
  readonly nodes: readonly { readonly node: string; readonly state: OutsiderState }[];
}

export type OutsiderState = "down" | "isolated" | "deaf" | "mute";

/** One choice that departs from the default. */
export type Decision = Action | Incident | Outsiders;

/** Returns whether a decision is a timed action. */
export function isAction(decision: Decision): decision is Action {
  return "at" in decision;
}
