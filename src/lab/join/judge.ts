// Checks the safety rules of bootstrapping and joining, with a global view of all hosts. Each check throws RuleBroken,
// or records an exclusion: a documented situation in which the rule does not apply.
import type { MemberId } from "../../base/index.ts";
import type { EmptyReport, JoinOutcome, JoinRequest } from "../../db/join/index.ts";
import { type FoundPlace, idText } from "../../db/member/index.ts";
import { type MemberCommand, memberIdOf, nodeIdOf } from "../../db/replica/index.ts";
import { members } from "../../raft/index.ts";
import type { MemberIdentity } from "../../server/start/index.ts";
import { type PeerNetwork, peerUrlOf, type RunTimeline, type VirtualServer } from "../engine/index.ts";
import type { JoinRule } from "../rules/index.ts";
import { RuleBroken } from "../simulator/index.ts";
import { ClusterHistory } from "./cluster-history.ts";
import type { StoredIdentity } from "./directory.ts";
import type { JoinMachine } from "./machine.ts";
import type { Exclusion, JoinCounts } from "./situations.ts";
import { STRANGER } from "./stranger.ts";

/** The timeout of a discovery request or an announcement. */
const REQUEST_MS_MAX = 2000;
/** The maximum age of the responses behind a bootstrap decision, including the time to write the identity file. */
const ROUND_MS_MAX = REQUEST_MS_MAX + 200;
/** A member that runs on a working link for this long has announced itself, with a wide margin. */
const ANNOUNCED_MS = 1000;

interface JudgeParts {
  readonly timeline: RunTimeline;
  readonly peers: PeerNetwork;
  readonly counts: JoinCounts;
  readonly machines: readonly JoinMachine[];
  readonly addedByHand: ReadonlySet<MemberId>;
  committed(cluster: ClusterHistory, command: MemberCommand): void;
}

export class JoinJudge {
  /** All clusters, in the order in which they were bootstrapped. */
  readonly clusters: ClusterHistory[] = [];
  /** The ids that the operator has asked to remove. */
  readonly removedByHand = new Set<MemberId>();
  /**
   * Replacement requests from "twins", by member ID. A twin is a second process with the URL or the data of a member
   * whose disk still exists.
   */
  readonly #twins = new Map<MemberId, { readonly atMs: number; readonly leader: VirtualServer }[]>();
  readonly #parts: JudgeParts;
  readonly #takenIds = new Map<MemberId, Pick<JoinMachine, "name" | "directory">>();
  readonly #startedIds = new Set<MemberId>();
  /** The distinct reports of empty hosts. */
  readonly #reports: EmptyReport[] = [];
  /** The commit index of each cluster when a machine's latest process began. */
  readonly #committedAtBoot = new Map<JoinMachine, ReadonlyMap<ClusterHistory, number>>();
  /** For each identity, the cluster's commit index when the process that wrote the identity started. */
  readonly #missedEntries = new Map<StoredIdentity, number>();

  constructor(parts: JudgeParts) {
    this.#parts = parts;
  }

  clusterOf(id: bigint | undefined): ClusterHistory | undefined {
    return this.clusters.find((cluster) => cluster.id === id);
  }

  exclude(exclusion: Exclusion): void {
    this.#parts.counts[exclusion] = 1;
    this.#parts.counts["runs with an exclusion"] = 1;
  }

  /** Records that a process other than member `id` has asked `leader` to replace that member. */
  noteTwin(id: MemberId, leader: VirtualServer): void {
    this.#twins.set(id, [...(this.#twins.get(id) ?? []), { atMs: this.#parts.timeline.queue.now, leader }]);
  }

  booted(machine: JoinMachine): void {
    this.#committedAtBoot.set(machine, new Map(this.clusters.map((cluster) => [cluster, cluster.commitIndex])));
  }

  /** Called when an empty host reports a different set of member IDs than in its previous discovery round. */
  confirmed(report: EmptyReport): void {
    this.#reports.push(report);
  }

  /** Checks a decision to bootstrap: all initial members must have reported the same set of IDs. */
  begins({ name }: JoinMachine, { memberId, firstMembers }: FoundPlace): void {
    const ids = firstMembers.map(({ id }) => id);
    const agreeing = this.#reports.filter(
      ({ seen }) => seen.length === ids.length && ids.every((id) => seen.includes(id)),
    );
    const unaware = ids.find((id) => id !== memberId && !agreeing.some((report) => report.id === id));
    if (unaware !== undefined)
      broken(
        "all first members agree on their ids",
        `${name} bootstraps with IDs that ${idText(unaware)} has not confirmed`,
      );
  }

  /** Checks that a machine configured for another cluster bootstraps that cluster instead of joining this one. */
  decidedElsewhere({ name }: JoinMachine, { how, clusterId }: FoundPlace): void {
    if (how !== "begin")
      broken("clusters never mix", `${name} has another name or token, but joins ${idText(clusterId)}`);
  }

  /** Checks that a directory is marked as removed only if its cluster has removed the member. */
  requireTrueRemoval({ name, directory: { identity } }: JoinMachine): void {
    const cluster = this.clusterOf(identity?.clusterId);
    if (
      identity?.isRemoved &&
      cluster !== undefined &&
      members(cluster.membership).includes(nodeIdOf(identity.memberId))
    )
      broken("only its own cluster removes a member", `${name} is marked as removed, but is still a member`);
  }

  /** Checks that no member reports a diverged log, since a checked cluster never loses committed entries. */
  requireNoFork({ name, directory: { identity } }: JoinMachine): void {
    if (identity?.hasForked && identity.knownInTerm === undefined)
      broken("only a fork stops a member for good", `${name} wrongly reports that its log has diverged`);
  }

  /** Checks and records an identity that a machine has just written. */
  identified(machine: JoinMachine, identity: StoredIdentity): void {
    const { name, directory } = machine;
    const { clusterId, memberId } = identity;
    const member = `member ${idText(memberId)}`;
    const earlier = this.#takenIds.get(memberId);
    // This is stricter than forbidding votes and acknowledgements under a reused ID, and fails earlier.
    if (earlier !== undefined && earlier.directory !== directory)
      broken("an id belongs to one disk", `${name} reuses the ID of ${member} from a disk of ${earlier.name}`);
    this.#takenIds.set(memberId, { name, directory });
    const cluster = this.clusterOf(clusterId) ?? this.#began(machine, identity);
    if (!cluster.hasEverHad(memberId))
      broken("clusters never mix", `${name} becomes ${member} of ${idText(clusterId)}, which never added that member`);
    this.#missedEntries.set(identity, this.#committedAtBoot.get(machine)?.get(cluster) ?? 0);
  }

  /** Checks that a member may start. Returns its stored identity and its cluster. */
  starts(
    { name, directory }: JoinMachine,
    { clusterId, memberId }: MemberIdentity,
  ): { readonly identity: StoredIdentity; readonly cluster: ClusterHistory } {
    const { identity, lacksIdentity } = directory;
    const cluster = this.clusterOf(identity?.clusterId);
    const wrong = (why: string): never =>
      broken(
        "a member starts only on its own whole data",
        `${name} starts as member ${idText(memberId)}, although ${why}`,
      );
    if (lacksIdentity) return wrong("a part of its data is lost");
    if (identity?.memberId !== memberId || cluster?.id !== clusterId) return wrong("that identity isn't on its disk");
    if (identity.isRemoved) return wrong("its disk records its removal");
    if (identity.doubt === "damaged" || identity.doubt === "unfit")
      return wrong(`it needs replacement (${identity.doubt})`);
    if (identity.doubt === "moved" || identity.leavesEpoch)
      broken("a moved directory leaves its epoch", `${name} starts at a new address, in its old epoch`);
    this.requireVotersStarted(cluster);
    this.#startedIds.add(memberId);
    return { identity, cluster };
  }

  /** Checks that a machine that serves clients has all entries that were committed before it started to join. */
  requireCaughtUp({ name, member, directory: { identity } }: JoinMachine): void {
    const missed = (identity && this.#missedEntries.get(identity)) ?? 0;
    if (member !== undefined && member.served.replica.lastIndex < missed)
      broken("a newcomer catches up before it serves", `${name} serves clients, but lacks entry ${missed}`);
  }

  /** Checks that a directory that had a generated member ID still has either that ID or an identity file. */
  requireId({ name, directory: { drawnId, identity } }: JoinMachine): void {
    if (drawnId === undefined && identity === undefined)
      broken("a directory keeps its id", `${name} deleted its generated ID before writing its identity file`);
  }

  /** Checks that a member with data never reports being empty, which could make peers bootstrap a new cluster. */
  answered({ name, directory }: JoinMachine, response: Buffer): void {
    if (directory.identity?.firsts.has("a first acknowledgement") && response.includes('"isBlank":true'))
      broken(
        "a member with data never calls itself blank",
        `${name} reports no Raft state, although it has acknowledged entries`,
      );
  }

  /** Runs a join request handler, and checks that it admits no member if the quorum was already lost. */
  async admit(
    { name, directory, server }: JoinMachine,
    request: JoinRequest,
    handle: () => Promise<JoinOutcome>,
  ): Promise<JoinOutcome> {
    if (request.name === STRANGER) broken("joining needs the secret", `${name} handles the request of an impostor`);
    const { formerId } = request;
    if (formerId !== undefined && server !== undefined) this.noteTwin(formerId, server);
    const quorum = this.clusterOf(directory.identity?.clusterId)?.quorumOf(this.#parts.machines);
    const outcome = await handle();
    if (outcome.type === "admitted" && quorum === "lost")
      broken("without a quorum nothing changes", `${name} admitted ${request.name} after its quorum was lost`);
    return outcome;
  }

  /**
   * Checks that every voter has started at least once, so that only a lost disk can cost the quorum. Manually added
   * members are exempt, because at cluster version 1 they become voters immediately.
   */
  requireVotersStarted(cluster: ClusterHistory): void {
    const { addedByHand } = this.#parts;
    const voters = cluster.membershipsOn(this.#parts.machines).flatMap((membership) => membership.voters);
    const id = voters
      .map(memberIdOf)
      .find((voter) => !this.#startedIds.has(voter) && !cluster.isInitialMember(voter) && !addedByHand.has(voter));
    if (id !== undefined)
      broken("a newcomer votes only after its start", `member ${idText(id)} is a voter, but has never started`);
  }

  #began(machine: JoinMachine, identity: StoredIdentity): ClusterHistory {
    const { machines, committed } = this.#parts;
    const rivals = this.clusters.flatMap((cluster) => cluster.holdersAmong(machines));
    if (this.clusters.length > 0 && rivals.length === 0) this.exclude("excluded: every disk wiped");
    for (const rival of rivals) this.#requireUnreachable(machine, rival);
    if (rivals.length > 0) this.exclude("excluded: all seeds wiped, the other members down or cut off");
    const cluster: ClusterHistory = new ClusterHistory(identity, (command) => {
      if (command.type === "member-remove") this.#removed(command.id);
      committed(cluster, command);
    });
    this.clusters.push(cluster);
    return cluster;
  }

  /** Checks that `founder`, which bootstraps a second cluster, could not know that `rival` belongs to the first. */
  #requireUnreachable(founder: JoinMachine, rival: JoinMachine): void {
    const { timeline, peers } = this.#parts;
    const { now } = timeline.queue;
    const { identity } = rival.directory;
    const { initialPeers } = founder;
    const second = (why: string): never =>
      broken("there is one cluster", `${founder.name} bootstraps a second cluster, although ${rival.name} ${why}`);
    // Announcements go to the addresses in the flags and the log, so they may miss a host that has moved.
    if (founder.peerUrls[0] !== peerUrlOf(founder.name)) return;
    if (identity !== undefined && this.clusterOf(identity.clusterId)?.isInitialMember(identity.memberId))
      second("is an initial member of the first cluster and still has its disk");
    if (initialPeers.includes(rival.name) && (identity?.sinceMs ?? now) < now - ROUND_MS_MAX)
      second("is listed in --initial-cluster and has data");
    // Even an outdated --initial-cluster lists the first host, whose confirmation is at most one round old.
    const isListed = rival.initialPeers.includes(founder.name);
    const listener = isListed ? founder.name : (initialPeers[0] ?? "");
    const sinceMs = now - ANNOUNCED_MS - (isListed ? 0 : ROUND_MS_MAX);
    if ((rival.member?.sinceMs ?? now) > sinceMs - peers.lookupMsMax) return;
    const requestMs = sinceMs - REQUEST_MS_MAX;
    if (peers.tcp.network.calmSinceMs(rival.name, listener) >= requestMs) return;
    if (peers.wasStopped({ from: rival.name, to: listener }, requestMs)) return;
    second(`runs as a member of the first cluster, and can reach ${listener}`);
  }

  /**
   * Checks a committed removal. A join may remove a member whose disk still exists only at a twin's request, and only
   * while the leader has no connection to that member.
   */
  #removed(id: MemberId): void {
    const { machines, timeline } = this.#parts;
    const holder = machines.find(
      ({ directory: { identity } }) => identity?.memberId === id && !identity.isRemoved && identity.doubt === undefined,
    );
    if (holder === undefined || this.removedByHand.has(id)) return;
    const member = `member ${idText(id)} on ${holder.name}`;
    const requests = this.#twins.get(id);
    if (requests === undefined)
      broken("a join removes only a former self", `${member} is removed, although no newer process has asked for that`);
    const wasConnected = requests.every(
      ({ atMs, leader }) => (leader.member?.peers.activeForMs(id) ?? -1) >= timeline.queue.now - atMs,
    );
    if (wasConnected)
      broken("a join removes no connected member", `${member} is removed, although it is connected to the leader`);
  }
}

function broken(rule: JoinRule, detail: string): never {
  throw new RuleBroken("ghost", rule, detail);
}
