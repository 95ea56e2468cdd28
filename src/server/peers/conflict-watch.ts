// Detects a conflicting cluster: another cluster that also lists this member, and takes precedence over the member's
// own cluster. db/join/conflicting-cluster.ts defines the precedence.
import type { Clock, Timer } from "../../base/index.ts";
import { type Claimed, findConflictingCluster, type Peer, type PeerReport, sharesUrl } from "../../db/join/index.ts";
import { type EventLog, idText } from "../../db/member/index.ts";

const INTERVAL_MS = 500;
/**
 * A conflict persists for this long after the other cluster's last response, so that it survives elections and
 * restarts.
 */
const CONFLICT_EXPIRY_MS = 10_000;
/** How long an announcement or a polling result stays valid. */
const RECENT_MS = 5000;
const ANNOUNCERS_MAX = 16;

interface ConflictWatchPorts {
  readonly clock: Clock;
  readonly log: Pick<EventLog, "info" | "error">;
  /** Returns this member's state, or undefined while it has no leader, in which case it is not ready anyway. */
  readonly self: () => Claimed | undefined;
  /** Returns the other members of --initial-cluster that this member is not connected to. */
  readonly disconnectedInitialMembers: () => readonly Peer[];
  /** Never rejects. */
  readonly ask: (peer: Peer) => Promise<PeerReport | undefined>;
}

export class ConflictWatch {
  readonly #ports: ConflictWatchPorts;
  readonly #timer: Timer;
  #announcers: readonly { readonly peer: Peer; readonly atMs: number }[] = [];
  #pendingPoll: Promise<void> | undefined;
  #lastPollMs = Number.NEGATIVE_INFINITY;
  #conflict: { readonly clusterId: bigint; readonly atMs: number } | undefined;

  constructor(ports: ConflictWatchPorts) {
    this.#ports = ports;
    this.#timer = ports.clock.every(INTERVAL_MS, () => void this.#poll());
  }

  get hasConflict(): boolean {
    return this.#conflict !== undefined;
  }

  /**
   * Describes the conflict that makes this member not ready, or returns undefined if there is none. If the last polling
   * result is stale, first polls again, which takes up to 2 s.
   */
  async conflict(): Promise<string | undefined> {
    if (this.#ports.clock.now() - this.#lastPollMs > RECENT_MS) await this.#poll();
    return this.#conflict && `another cluster (${idText(this.#conflict.clusterId)}) with a leader claims this member`;
  }

  /** A member of another cluster has announced itself to this one. */
  announced({ name, peerUrls }: Peer): void {
    const peer = { name, peerUrls };
    const others = this.#announcers.filter((other) => !sharesUrl(other.peer, peer));
    this.#announcers = [...others, { peer, atMs: this.#ports.clock.now() }].slice(-ANNOUNCERS_MAX);
  }

  stop(): void {
    this.#timer.cancel();
  }

  #poll(): Promise<void> {
    this.#pendingPoll ??= this.#pollPeers(this.#peersToPoll()).finally(() => {
      this.#pendingPoll = undefined;
    });
    return this.#pendingPoll;
  }

  /**
   * Returns the peers to poll. Disconnected initial members can take precedence only if they are at least as many as
   * the running voters, so a healthy cluster polls no peers.
   */
  #peersToPoll(): readonly Peer[] {
    const { self, disconnectedInitialMembers } = this.#ports;
    const localMember = self();
    if (localMember === undefined) return [];
    const announcers = this.#recentAnnouncers();
    const disconnected = disconnectedInitialMembers();
    const unannounced = disconnected.filter((member) => !announcers.some((peer) => sharesUrl(peer, member)));
    return disconnected.length < localMember.runningVoters ? announcers : [...announcers, ...unannounced];
  }

  #recentAnnouncers(): readonly Peer[] {
    const now = this.#ports.clock.now();
    return this.#announcers.flatMap(({ peer, atMs }) => (now - atMs < RECENT_MS ? peer : []));
  }

  async #pollPeers(peers: readonly Peer[]): Promise<void> {
    const { clock, log, self, disconnectedInitialMembers, ask } = this.#ports;
    const isAnnouncingInitialMember = (peer: Peer): boolean =>
      [disconnectedInitialMembers(), this.#recentAnnouncers()].every((candidates) =>
        candidates.some((candidate) => sharesUrl(candidate, peer)),
      );
    const answers = await Promise.all(
      peers.map(async (peer) => ({ peer, isSeed: isAnnouncingInitialMember(peer), report: await ask(peer) })),
    );
    const [localMember, atMs] = [self(), clock.now()];
    if (localMember !== undefined && peers.length > 0) this.#lastPollMs = atMs;
    const conflicting = localMember && findConflictingCluster(localMember, answers);
    if (conflicting !== undefined) {
      const { clusterId } = conflicting.report;
      if (this.#conflict === undefined)
        log.error(
          { cluster: idText(clusterId), peer: `${conflicting.peer.name}=${conflicting.peer.peerUrls.join()}` },
          "not ready: another cluster claims this member, and has a leader and at least as many running voters. To join it, restart this member with an empty data directory. To keep this member's data instead, stop that cluster's members, and restart them with empty data directories",
        );
      this.#conflict = { clusterId, atMs };
    } else if (this.#conflict !== undefined && atMs - this.#conflict.atMs > CONFLICT_EXPIRY_MS) {
      log.info("no other cluster claims this member any more");
      this.#conflict = undefined;
    }
  }
}
