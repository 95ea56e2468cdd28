// Fast detection of a crashed leader while clients wait. The election timeout is long here, so that idle replicas need
// few heartbeats (settings.ts). A follower with a waiting client pings its leader, and starts an election if no
// response comes.
import type { Prng } from "../../base/index.ts";
import type { ReplicaSettings } from "./settings.ts";
import type { Timeouts } from "./timeouts.ts";

/** The timers of a search for the leader. A search begins when a request needs a leader, and ends when one is heard. */
export class LeaderSearch {
  readonly #settings: Pick<ReplicaSettings, "searchTimeoutMs">;
  readonly #random: Prng;
  readonly #timeouts: Timeouts;
  /**
   * The times (ms) of the next ping and the next election. Both are Infinity while no search is active. The election's
   * time excludes `electionDelayMs`, because the round trip may be unknown when it is scheduled.
   */
  #pingAt = Number.POSITIVE_INFINITY;
  #electionAt = Number.POSITIVE_INFINITY;
  /** When `end` was last called, ms. */
  #endedAt = Number.NEGATIVE_INFINITY;

  constructor(settings: Pick<ReplicaSettings, "searchTimeoutMs">, random: Prng, timeouts: Timeouts) {
    this.#settings = settings;
    this.#random = random;
    this.#timeouts = timeouts;
  }

  get isActive(): boolean {
    return this.#electionAt !== Number.POSITIVE_INFINITY;
  }

  /** Starts a search at `now`, unless one is already active. */
  begin(now: number): void {
    if (!this.isActive) this.restart(now);
  }

  /** Starts a search at `now`, in place of any that is active or scheduled. */
  restart(now: number): void {
    this.#pingAt = now;
    this.#scheduleElection(now);
  }

  /** Ends the search, because the leader has sent a message or this replica has become leader. */
  end(now: number): void {
    this.#endedAt = now;
    this.#pingAt = Number.POSITIVE_INFINITY;
    this.#electionAt = Number.POSITIVE_INFINITY;
  }

  /** Whether the leader was heard so recently that another replica's suspicion must be older than that message. */
  hasJustEnded(now: number): boolean {
    return now - this.#endedAt < this.#timeouts.electionDelayMs;
  }

  /** Whether to ping the leader now. If so, schedules the next ping. */
  takeDuePing(now: number): boolean {
    if (now < this.#pingAt) return false;
    this.#pingAt = now + this.#timeouts.pingMs;
    return true;
  }

  isElectionDue(now: number): boolean {
    return now >= this.#electionAt + this.#timeouts.electionDelayMs;
  }

  /**
   * Records the start of an election. Schedules another attempt if clients are waiting, and otherwise stops the timers.
   */
  electionBegan(now: number, { clientsWait }: { clientsWait: boolean }): void {
    if (clientsWait) {
      this.#scheduleElection(now);
      return;
    }
    this.#pingAt = Number.POSITIVE_INFINITY;
    this.#electionAt = Number.POSITIVE_INFINITY;
  }

  /** Schedules the next election. The delay is randomized, so that two replicas seldom start together (§5.2). */
  #scheduleElection(now: number): void {
    const jitter = 1 + this.#random.float();
    this.#electionAt = now + this.#settings.searchTimeoutMs * jitter;
  }
}
