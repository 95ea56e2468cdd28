// The commands in the log: those of the datastore, and those that change the cluster state.

import type { Alarm, ClusterMember, MemberAttributes, MemberId } from "../../../base/index.ts";
import type { AuthCommand, AuthRefusal, AuthResult, WithPrincipal } from "../../auth/index.ts";
import type { Command, CommandResult, Refused } from "../../mvcc/index.ts";
import type { History } from "../cluster/history.ts";

/**
 * Adds, removes or promotes a member. The leader validates the command, and appends a Raft membership entry after it.
 */
export type MembershipCommand =
  | {
      readonly type: "member-add";
      readonly id: MemberId;
      readonly peerUrls: readonly string[];
      readonly isLearner: boolean;
    }
  | { readonly type: "member-remove"; readonly id: MemberId }
  | { readonly type: "member-promote"; readonly id: MemberId };

/** Stores the record of the cluster's history, and raises the cluster version to 8. See cluster/leader-history.ts. */
export interface BeginHistoryCommand {
  readonly type: "begin-history";
  readonly history: History;
  /** If set, the store is raised to this revision, and compacted there. */
  readonly revision?: number | undefined;
  /** If set, the user root is added with this bcrypt hash, and authentication is enabled. */
  readonly rootPasswordHash?: string | undefined;
}

/** Changes the cluster state. */
export type ClusterCommand =
  | MembershipCommand
  | BeginHistoryCommand
  /** Replaces a member's peer URLs. */
  | { readonly type: "member-update"; readonly id: MemberId; readonly peerUrls: readonly string[] }
  /** A member publishes its name and client URLs when it has started, as in etcd. */
  | {
      readonly type: "member-publish";
      readonly id: MemberId;
      readonly name: string;
      readonly clientUrls: readonly string[];
    }
  /** Records the initial members. The first leader proposes it. */
  | { readonly type: "bootstrap"; readonly members: readonly MemberAttributes[] }
  /** Raises the cluster version of an old log. */
  | { readonly type: "cluster-version"; readonly version: number }
  | { readonly type: "alarm"; readonly action: "activate" | "deactivate"; readonly alarm: Alarm };

/** Everything that can be proposed. */
export type MemberCommand = (Command | ClusterCommand | AuthCommand) & WithPrincipal;

/**
 * The reasons for which a command can be rejected when it is proposed or applied. A rejected command changes nothing.
 */
export const CLUSTER_REFUSALS = [
  "no-space",
  "corrupt",
  "member-exists",
  "peer-urls-exist",
  "member-not-found",
  "member-not-learner",
  "learner-not-ready",
  "too-many-learners",
  /**
   * Removing a member, or adding a voter, would leave too few started members for a quorum (etcd:
   * strict-reconfig-check).
   */
  "not-enough-started-members",
  /** Another change of the membership is in progress, or the leader is new; retry later. */
  "change-in-progress",
  /** Anything else that Raft rejects, such as removing the last voter. */
  "invalid-change",
] as const;

export type ClusterRefusal = (typeof CLUSTER_REFUSALS)[number];

/** The result of a cluster command: the state after it. */
export type ClusterResult =
  | { readonly type: "members"; readonly members: readonly ClusterMember[] }
  | { readonly type: "alarms"; readonly alarms: readonly Alarm[] };

/** The result of any command, or the reason for rejecting it. */
export type MemberCommandResult =
  CommandResult | Refused | ClusterResult | AuthResult | { readonly refused: ClusterRefusal | AuthRefusal };
