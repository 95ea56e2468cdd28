// The reports that a member gives about itself in response to GET /members and GET /process on its peer port.
import { type Predecessors, peerClusterId } from "../../db/join/index.ts";
import type { PeerListener } from "../../db/member/index.ts";
import { memberIdOf, RESTORED } from "../../db/replica/index.ts";
import { clusterOriginOf, forcedFromOf } from "../identity/index.ts";
import { type LocalMember, restoreSourceOf, type StartupPhase, withRelocatedUrls } from "./local-member.ts";
import type { RemoteProcess } from "./process-request.ts";
import type { RemoteMember } from "./remote-cluster.ts";

/** Returns the member's report, or undefined if it has nothing reliable to say yet, or has stopped. */
export function reportOf(self: LocalMember): RemoteMember | undefined {
  const { identity, phase } = self;
  const { clusterId, epoch, memberId } = identity;
  if (identity.forked) return { clusterId, epoch, memberId, isBlank: false, members: [], hasForked: true };
  switch (phase.type) {
    case "searching":
    case "starting":
      return startupReport(phase);
    case "running":
      return runningReport(self, phase.listener);
    case "stopped":
      return undefined;
  }
}

/** Describes this process. Unlike `reportOf`, this works while the member is starting. */
export function processReportOf(self: LocalMember): RemoteProcess {
  const { identity, phase, listener, recorded, processId } = self;
  return {
    processId,
    peerClusterId: peerClusterId(identity),
    memberId: identity.memberId,
    historyId: (listener?.replica ?? recorded)?.historyId,
    isBlank: "isBlank" in phase && phase.isBlank,
    hasLeader: hasCurrentLeader(self),
    predecessors: predecessorsOf(self),
  };
}

function predecessorsOf(self: LocalMember): Predecessors | undefined {
  const { identity, splitWatch } = self;
  if (identity.forked || splitWatch.mustNotServe || !splitWatch.checkEstablished()) return undefined;
  const { clusterId: restoredFrom, historyId: restoredHistory } = restoreSourceOf(self);
  return { restoredFrom, restoredHistory, forcedFrom: forcedFromOf(identity) };
}

function startupReport(phase: StartupPhase): RemoteMember | undefined {
  const { clusterId, memberId, backup, firstMembers } = phase.source.identity;
  if (phase.type === "searching") {
    const { report: empty, moved } = phase.newcomer;
    if (moved !== undefined)
      return { clusterId: moved.clusterId, epoch: moved.epoch, isBlank: false, members: [], moved };
    if (empty !== undefined) return { clusterId, memberId: empty.id, isBlank: true, members: [], seen: empty.seen };
  }
  const members = firstMembers.map((member) => ({ ...member, isLearner: false }));
  return phase.isBlank ? { clusterId, memberId, backup, isBlank: true, members } : undefined;
}

function runningReport(self: LocalMember, { replica, logReport }: PeerListener): RemoteMember {
  const { identity } = self;
  const { clusterId, memberId, backup } = identity;
  const members = withRelocatedUrls(replica.members(), identity);
  const corruptAlarms = replica.alarms().filter(({ type }) => type === "corrupt");
  const initialTerm = backup === undefined ? 0 : RESTORED.term;
  const report: RemoteMember = {
    clusterId,
    memberId,
    ...clusterOriginOf(identity),
    isBlank: replica.term <= initialTerm,
    members,
    historyId: replica.historyId,
    hashes: replica.stateHashes(),
    isLeader: replica.role === "leader",
    voters: replica.voters(),
    servesJoin: self.isAuto,
    hasLeader: hasCurrentLeader(self),
    runningVoters: replica.voters().filter(self.isConnected).length,
    ...logReport(),
    appliedIndex: replica.appliedIndex,
    tokens: tokensOf(self),
  };
  if (corruptAlarms.length === 0) return report;
  return { ...report, corrupt: corruptAlarms.map((alarm) => alarm.memberId) };
}

/**
 * Whether the member is connected to its leader, and lists itself. One that doesn't is still replaying the log from
 * before it joined, so its member list is outdated.
 */
export function hasCurrentLeader(self: LocalMember): boolean {
  const members = self.listener?.replica.members() ?? [];
  return reachesLeader(self) && members.some(({ id }) => id === self.identity.memberId);
}

/** Whether the member is connected to its leader. Knowing a leader isn't enough: a learner never forgets a dead one. */
function reachesLeader({ listener, isConnected }: LocalMember): boolean {
  const leader = listener?.replica.leader;
  return leader !== undefined && isConnected(memberIdOf(leader));
}

/**
 * Returns the member's --initial-cluster-token and, in a restored cluster, the token of the restore. Returns undefined
 * if that token is unknown: an early release has not recorded it, or this member has yet to receive the store.
 */
export function tokensOf(self: LocalMember): readonly string[] | undefined {
  const { identity, token } = self;
  const { token: restoreToken } = restoreSourceOf(self);
  if (restoreToken !== undefined) return [token, restoreToken];
  return identity.backup === undefined ? [token] : undefined;
}
