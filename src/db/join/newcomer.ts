// A member without a usable identity, from one round of questions to the next.
//
// Problem: members 1 to 5, of which 1, 2 and 3 are the seeds. These three lose their disks, and find each other empty.
// They would begin a second cluster beside 4 and 5, which aren't in their flags.
//
// Idea: a member announces itself to each member and each seed that is silent. A seed listens for a while before it may
// begin. A peer that it has heard of is asked in every later round, and from then on that peer's silence forbids a new
// cluster.
//
// An address may have gone to another cluster since. So an announcement names its addressee and its cluster's tokens.
// A cluster that has moved may be a copy, so it also names the URLs that it has left. A seed there means the original.
import type { MemberId } from "../../base/index.ts";
import { decideStart, type FormerSelf, type StartDecision } from "./decision.ts";
import { isSameEpoch } from "./epoch.ts";
import { type Peer, sharesUrl } from "./peer.ts";
import type { EmptyReport, MovedReport, PeerReport } from "./reports.ts";

/** The pause between two rounds. */
export const ROUND_INTERVAL_MS = 100;
/** The pause between two announcements to one peer. */
export const ANNOUNCE_INTERVAL_MS = 400;
/**
 * An announcement that left while this machine was down takes 2 s to time out, and the next one follows within an
 * interval.
 */
const LISTEN_MS = 3000;
/** Far more than a cluster has members. */
const PEERS_MAX = 64;

interface NewcomerOptions extends Peer {
  /** Random, and already on disk. Undefined: the directory holds the data of an earlier member. */
  readonly id: MemberId | undefined;
  /** All of --initial-cluster, with or without this member. */
  readonly seeds: readonly Peer[];
  /** --initial-cluster-token, given or not. */
  readonly token?: string | undefined;
  /** See the same fields of decideStart's `self`. */
  readonly explicitToken?: string | undefined;
  readonly formerClusterId?: bigint | undefined;
  readonly former?: FormerSelf | undefined;
  /** An earlier process has found `isLearner`. */
  readonly wasLearner?: boolean | undefined;
}

/** A member's notice to a silent peer. Earlier releases leave out the optional fields. */
export interface Announcement extends Peer {
  /** The name under which the member knows the addressee; undefined: it knows none. */
  readonly to?: string | undefined;
  /** See IdentifiedReport.tokens. */
  readonly tokens?: readonly string[] | undefined;
  /** See peerClusterId. */
  readonly peerClusterId?: bigint | undefined;
  /** The peer URLs from which its voters have moved, and which none of its members has now. */
  readonly leftUrls?: readonly string[] | undefined;
}

/** Rounds must not overlap: ask all `peers`, wait for every answer or its timeout, and then call `decide`. */
export class Newcomer {
  private readonly self: NewcomerOptions;
  private readonly startedMs: number;
  private readonly known: Peer[];
  private seen: readonly MemberId[] = [];
  private isListedAsLearner: boolean;
  private hasIdentity = false;

  /** `now`: when its peer port opened. */
  constructor(self: NewcomerOptions, now: number) {
    this.self = self;
    this.startedMs = now;
    this.isListedAsLearner = self.wasLearner === true;
    this.known = self.seeds.filter(({ name }) => name !== self.name);
  }

  /** Its cluster has listed it as a learner, so it joins as one. */
  get isLearner(): boolean {
    return this.isListedAsLearner;
  }

  /** The peers to ask in the next round. */
  get peers(): readonly Peer[] {
    return [...this.known];
  }

  /** Its answer to a peer. Undefined: it must not answer, because it isn't empty. */
  get report(): EmptyReport | undefined {
    const { id } = this.self;
    return id === undefined || this.hasIdentity ? undefined : { type: "empty", id, seen: this.seen };
  }

  /** Its answer to a peer, if its directory has moved. */
  get moved(): MovedReport | undefined {
    return this.self.former?.moved;
  }

  /** Whether it knows no peer, although every running member of its cluster would have announced itself. */
  isAlone(now: number): boolean {
    return this.known.length === 0 && now - this.startedMs >= LISTEN_MS;
  }

  /** A member of a cluster has announced itself to this address. */
  announced(announcement: Announcement): void {
    const { name, token, formerClusterId, seeds } = this.self;
    const { to = name, tokens, leftUrls = [] } = announcement;
    if (seeds.some((seed) => sharesUrl(seed, { peerUrls: leftUrls }))) return;
    // With data, the cluster's id decides which peers count.
    const isOwnCluster = formerClusterId !== undefined || token === undefined || (tokens?.includes(token) ?? true);
    if (to === name && isOwnCluster) this.heardOf(announcement);
  }

  /** A member of a cluster has announced itself, or is in another member's list. */
  heardOf({ name, peerUrls }: Peer): void {
    const peer = { name, peerUrls };
    const isNew = peerUrls.length > 0 && ![this.self, ...this.known].some((other) => sharesUrl(other, peer));
    if (isNew && this.known.length < PEERS_MAX) this.known.push(peer);
  }

  /** Ends a round. `reports` has the answers of those `peers` that responded. */
  decide(reports: ReadonlyMap<Peer, PeerReport | undefined>, now: number): StartDecision {
    const { self } = this;
    const { former } = self;
    const members = [...reports.values()].flatMap((report) =>
      report?.type === "member" && isSameEpoch(report, former ?? report) ? report.members : [],
    );
    for (const member of members) this.heardOf(member);
    // Remembered, because the leader forgets the role when it removes the former id.
    this.isListedAsLearner ||= members.some(
      (member) => member.isLearner && (member.id === former?.memberId || sharesUrl(member, self)),
    );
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
