// Fast detection of a crashed leader while clients wait. The election timeout is long here, so that idle replicas need
// few heartbeats (settings.ts). A follower with a waiting client pings its leader, and starts an election if no
// response comes.
import type { Prng } from "../../base/index.ts";
import type { ReplicaSettings } from "./settings.ts";

/** The timers of a search for the leader. A search begins when a request needs a leader, and ends when one is heard. */
export class LeaderSearch {
  readonly #settings: Pick<ReplicaSettings, "askMs" | "searchTimeoutMs">;
  readonly #random: Prng;
  /** The times (ms) of the next ping and the next election. Both are Infinity while no search is active. */
  #pingAt = Number.POSITIVE_INFINITY;
  #electionAt = Number.POSITIVE_INFINITY;
  /** Elections since the last message from a leader. */
  #elections = 0;

  constructor(settings: Pick<ReplicaSettings, "askMs" | "searchTimeoutMs">, random: Prng) {
    this.#settings = settings;
    this.#random = random;
  }

  get isActive(): boolean {
    return this.#electionAt !== Number.POSITIVE_INFINITY;
  }

  /** Starts a search at `now`, unless one is already active. */
  begin(now: number): void {
    if (this.isActive) return;
    this.#pingAt = now;
    this.#scheduleElection(now);
  }

  /** Ends the search, because the leader has sent a message or this replica has become leader. */
  end(): void {
    this.#pingAt = Number.POSITIVE_INFINITY;
    this.#electionAt = Number.POSITIVE_INFINITY;
    this.#elections = 0;
  }

  /** Whether to ping the leader now. If so, the next ping is due askMs later. */
  takeDuePing(now: number): boolean {
    if (now < this.#pingAt) return false;
    this.#pingAt = now + this.#settings.askMs;
    return true;
  }

  isElectionDue(now: number): boolean {
    return now >= this.#electionAt;
  }

  /**
   * Records the start of an election. Schedules another attempt if clients are waiting, and otherwise stops the timers.
   */
  electionBegan(now: number, { clientsWait }: { clientsWait: boolean }): void {
    this.#elections++;
    if (clientsWait) {
      this.#scheduleElection(now);
      return;
    }
    this.#pingAt = Number.POSITIVE_INFINITY;
    this.#electionAt = Number.POSITIVE_INFINITY;
  }

  /**
   * Schedules the next election. The delay is randomized, so that two replicas seldom start together (§5.2). It grows
   * exponentially, because retries in a minority partition only waste messages.
   */
  #scheduleElection(now: number): void {
    const jitter = 1 + this.#random.float();
    const backoff = 4 ** this.#elections;
    this.#electionAt = now + this.#settings.searchTimeoutMs * jitter * backoff;
  }
}
