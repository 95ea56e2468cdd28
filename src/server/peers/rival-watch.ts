// Detects a rival: another cluster that also lists this member, and takes precedence over the member's own cluster.
// db/join/rival.ts defines the precedence.
import type { Clock, Timer } from "../../base/index.ts";
import { type Claimed, findRival, type Peer, type PeerReport, sharesUrl } from "../../db/join/index.ts";
import { type EventLog, idText } from "../../db/member/index.ts";

const INTERVAL_MS = 500;
/** A conflict persists for this long after the rival's last response, so that it survives elections and restarts. */
const RIVAL_MS = 10_000;
/** How long an announcement or a polling result stays valid. */
const RECENT_MS = 5000;
const ANNOUNCERS_MAX = 16;

interface RivalWatchPorts {
  readonly clock: Clock;
  readonly log: Pick<EventLog, "info" | "error">;
  /** Returns this member's state, or undefined while it has no leader, in which case it is not ready anyway. */
  readonly self: () => Claimed | undefined;
  /** Returns the other members of --initial-cluster that this member is not connected to. */
  readonly silentSeeds: () => readonly Peer[];
  /** Never rejects. */
  readonly ask: (peer: Peer) => Promise<PeerReport | undefined>;
}

export class RivalWatch {
  readonly #ports: RivalWatchPorts;
  readonly #timer: Timer;
  #announcers: readonly { readonly peer: Peer; readonly atMs: number }[] = [];
  #round: Promise<void> | undefined;
  #askedMs = Number.NEGATIVE_INFINITY;
  #rival: { readonly clusterId: bigint; readonly atMs: number } | undefined;

  constructor(ports: RivalWatchPorts) {
    this.#ports = ports;
    this.#timer = ports.clock.every(INTERVAL_MS, () => void this.#look());
  }

  get hasRival(): boolean {
    return this.#rival !== undefined;
  }

  /**
   * Describes the conflict that makes this member not ready, or returns undefined if there is none. If the last polling
   * result is stale, first polls again, which takes up to 2 s.
   */
  async conflict(): Promise<string | undefined> {
    if (this.#ports.clock.now() - this.#askedMs > RECENT_MS) await this.#look();
    return this.#rival && `another cluster (${idText(this.#rival.clusterId)}) with a leader claims this member`;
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

  #look(): Promise<void> {
    this.#round ??= this.#ask(this.#suspects()).finally(() => {
      this.#round = undefined;
    });
    return this.#round;
  }

  /**
   * Returns the peers to poll. Disconnected initial members can take precedence only if they are at least as many as
   * the running voters, so a healthy cluster polls no peers.
   */
  #suspects(): readonly Peer[] {
    const { self, silentSeeds } = this.#ports;
    const own = self();
    if (own === undefined) return [];
    const announcers = this.#recentAnnouncers();
    const seeds = silentSeeds();
    const unannounced = seeds.filter((seed) => !announcers.some((peer) => sharesUrl(peer, seed)));
    return seeds.length < own.runningVoters ? announcers : [...announcers, ...unannounced];
  }

  #recentAnnouncers(): readonly Peer[] {
    const now = this.#ports.clock.now();
    return this.#announcers.flatMap(({ peer, atMs }) => (now - atMs < RECENT_MS ? peer : []));
  }

  async #ask(peers: readonly Peer[]): Promise<void> {
    const { clock, log, self, silentSeeds, ask } = this.#ports;
    const isMutual = (peer: Peer): boolean =>
      [silentSeeds(), this.#recentAnnouncers()].every((some) => some.some((one) => sharesUrl(one, peer)));
    const answers = await Promise.all(
      peers.map(async (peer) => ({ peer, isSeed: isMutual(peer), report: await ask(peer) })),
    );
    const [own, atMs] = [self(), clock.now()];
    if (own !== undefined && peers.length > 0) this.#askedMs = atMs;
    const found = own && findRival(own, answers);
    if (found !== undefined) {
      const { clusterId } = found.report;
      if (this.#rival === undefined)
        log.error(
          { cluster: idText(clusterId), peer: `${found.peer.name}=${found.peer.peerUrls.join()}` },
          "not ready: another cluster claims this member, and has a leader and at least as many running voters. To join it, restart this member with an empty data directory. To keep this member's data instead, stop that cluster's members, and restart them with empty data directories",
        );
      this.#rival = { clusterId, atMs };
    } else if (this.#rival !== undefined && atMs - this.#rival.atMs > RIVAL_MS) {
      log.info("no other cluster claims this member any more");
      this.#rival = undefined;
    }
  }
}
