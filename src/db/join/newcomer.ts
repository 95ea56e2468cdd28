// The state of a "newcomer", a member without usable data that polls its peers in rounds to find its cluster. A "seed"
// is a member that is listed in --initial-cluster.
//
// Problem: a cluster has members 1 to 5, of which 1, 2 and 3 are the seeds. These three lose their disks, and find each
// other empty. They would bootstrap a second cluster, because 4 and 5 aren't in their flags.
//
// Idea: a running member announces itself to every member and seed that it doesn't hear from. A seed listens for
// announcements for a while before it may bootstrap. It polls every peer that it has heard of in all later rounds, and
// doesn't bootstrap while such a peer is silent.
//
// An address may have been reassigned to another cluster, so an announcement names its recipient and its cluster's
// tokens. A cluster that has moved to new addresses may be a copy, so it also names its old URLs. A newcomer with a
// seed at one of those URLs is configured for the original cluster, and ignores the announcement.
import type { MemberId } from "../../base/index.ts";
import { decideStart, type FormerSelf, type StartDecision } from "./decision.ts";
import { isSameEpoch } from "./epoch.ts";
import { type Peer, sharesUrl } from "./peer.ts";
import type { EmptyReport, MovedReport, PeerReport } from "./reports.ts";
import type { ClusterClaim } from "./split.ts";

/** The pause between two rounds. */
export const ROUND_INTERVAL_MS = 100;
/** The pause between two announcements to one peer. */
export const ANNOUNCE_INTERVAL_MS = 400;
/**
 * How long a seed listens before it may bootstrap. An announcement that was sent while this machine was down takes 2 s
 * to time out, and the next one follows within ANNOUNCE_INTERVAL_MS.
 */
const LISTEN_MS = 3000;
/** Bounds the list of known peers. Real clusters are far smaller. */
const PEERS_MAX = 64;

interface NewcomerOptions extends Peer {
  /**
   * The random id of an empty directory, already persisted. Undefined if the directory holds an earlier member's data.
   */
  readonly id: MemberId | undefined;
  /** All of --initial-cluster, with or without this member. */
  readonly seeds: readonly Peer[];
  /** The value of --initial-cluster-token, which may be the default. */
  readonly token?: string | undefined;
  /** --initial-cluster-token, only if it was given. */
  readonly explicitToken?: string | undefined;
  /** The cluster that the data in the directory belongs to. */
  readonly formerClusterId?: bigint | undefined;
  /** The member whose data is in the directory, unless it is known to have been removed. */
  readonly former?: FormerSelf | undefined;
  /** Whether the member found itself listed as a learner before its last restart. */
  readonly wasLearner?: boolean | undefined;
}

/** A member's notice to a silent peer. */
export interface Announcement extends Peer {
  /** The name under which the sender knows the recipient, if it knows one. */
  readonly to?: string | undefined;
  /** The sender's --initial-cluster-token and, in a restored cluster, the token of the restore. */
  readonly tokens?: readonly string[] | undefined;
  /** The peer URLs that the sender's cluster has moved away from, and that none of its members uses now. */
  readonly leftUrls?: readonly string[] | undefined;
  /** Lets a recipient that already has a cluster find out whether it has split from the sender's. */
  readonly claim?: ClusterClaim | undefined;
}

/** In each round, poll all `peers`, wait for every response or timeout, and call `decide`. Rounds must not overlap. */
export class Newcomer {
  private readonly self: NewcomerOptions;
  private readonly startedMs: number;
  private readonly known: Peer[];
  /** The ids of all seeds in the last round. Seeds bootstrap a cluster only when they all report the same ids. */
  private seen: readonly MemberId[] = [];
  private isListedAsLearner: boolean;
  /** Whether the last round decided to start under the random id, after which this member no longer counts as empty. */
  private hasIdentity = false;
  /** Whether this member knows its peers only through announcements that named no recipient. */
  private isUnnamedRecipient = false;

  /** `now` is the time (ms) at which the peer port opened. */
  constructor(self: NewcomerOptions, now: number) {
    this.self = self;
    this.startedMs = now;
    this.isListedAsLearner = self.wasLearner === true;
    this.known = self.seeds.filter(({ name }) => name !== self.name);
  }

  /** Whether the cluster has listed this member as a learner, so that it rejoins as one. */
  get isLearner(): boolean {
    return this.isListedAsLearner;
  }

  /** The peers to ask in the next round. */
  get peers(): readonly Peer[] {
    return [...this.known];
  }

  /** The report that tells peers that this member is empty. Undefined if it has old data, or has just taken its id. */
  get report(): EmptyReport | undefined {
    const { id } = this.self;
    if (id === undefined || this.hasIdentity) return undefined;
    return { type: "empty", id, seen: this.seen };
  }

  /** The report for peers if this member's data directory has moved to another address. */
  get moved(): MovedReport | undefined {
    return this.self.former?.moved;
  }

  /** Whether no peer is known, although every running member of the cluster has had time to announce itself. */
  isAlone(now: number): boolean {
    return this.known.length === 0 && now - this.startedMs >= LISTEN_MS;
  }

  /** Adds the sender of an announcement to the known peers, unless the announcement is meant for another member. */
  announced(announcement: Announcement): void {
    const { name, token, formerClusterId, seeds } = this.self;
    // An announcement that names no recipient counts as addressed to this member.
    const { to = name, tokens, leftUrls = [] } = announcement;
    // A cluster whose voters have all moved may be a clone, whose original still runs at the old URLs.
    const isConfiguredForOriginal = seeds.some((seed) => sharesUrl(seed, { peerUrls: leftUrls }));
    if (isConfiguredForOriginal) return;
    const hasOtherToken = token !== undefined && tokens !== undefined && !tokens.includes(token);
    // A member with old data recognizes its cluster by id (decision.ts), so it needn't compare tokens.
    const hasOldData = formerClusterId !== undefined;
    const isOwnCluster = hasOldData || !hasOtherToken;
    if (to !== name || !isOwnCluster) return;
    this.isUnnamedRecipient = announcement.to === undefined && (this.isUnnamedRecipient || this.known.length === 0);
    this.heardOf(announcement);
  }

  /** Adds a peer to those that are polled, unless one of its URLs is already known. */
  heardOf({ name, peerUrls }: Peer): void {
    const peer = { name, peerUrls };
    const isNew = peerUrls.length > 0 && ![this.self, ...this.known].some((other) => sharesUrl(other, peer));
    if (isNew && this.known.length < PEERS_MAX) this.known.push(peer);
  }

  /** Ends a round, and returns what to do next. `reports` has the reports of those `peers` that responded. */
  decide(reports: ReadonlyMap<Peer, PeerReport | undefined>, now: number): StartDecision {
    const { self } = this;
    const { former } = self;
    // Poll the members that the peers list, too. With old data, consider only peers of that data's cluster.
    const members = [...reports.values()]
      .filter((report) => report?.type === "member")
      .filter((report) => former === undefined || isSameEpoch(report, former))
      .flatMap((report) => report.members);
    for (const member of members) this.heardOf(member);
    const ownEntries = members.filter((member) => member.id === former?.memberId || sharesUrl(member, self));
    // A lagging sender may not know the name of the member that had this address, and that it was announcing itself to.
    const hasOtherName = ownEntries.some(({ name }) => name !== "" && name !== self.name);
    if (this.isUnnamedRecipient && former === undefined && hasOtherName) this.known.length = 0;
    // Remember the learner role, because the leader forgets it when it removes the former id.
    else if (ownEntries.some((member) => member.isLearner)) this.isListedAsLearner = true;
    const { decision, seen } = decideStart(
      {
        ...self,
        isSeed: self.seeds.some(({ name }) => name === self.name),
        isLearner: this.isLearner,
        hasListened: now - this.startedMs >= LISTEN_MS,
      },
      this.known.map((peer) => ({ peer, isSeed: self.seeds.includes(peer), report: reports.get(peer) })),
    );
    this.seen = seen;
    this.hasIdentity = decision.type === "begin" || decision.type === "catch-up";
    return decision;
  }
}
