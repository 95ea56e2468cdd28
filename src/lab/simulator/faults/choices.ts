// The source of all choices about messages and processes. They are either generated from the seed, or replayed from a
// list of decisions. The network and the machines use only the `Choices` interface, so they can't distinguish the two.
// Choices are stored only if `record` is given.
import { Prng } from "../../../base/index.ts";
import { defaultDurationMs, electionMs, type RunSettings } from "../settings.ts";
import type { Boundary, Decision, Incident, TimedStep } from "./decisions.ts";
import { heavyTailed } from "./distributions.ts";

/** The parameters of a crash. */
export interface CrashParameters {
  readonly downMs: number;
  /** Seeds the damage to unsynced writes. If undefined, they are all lost. */
  readonly damage: number | undefined;
  /** Only the process dies. Unsynced writes stay readable until the machine loses power. */
  readonly processOnly?: boolean;
}

export interface Choices {
  /**
   * Returns the delay in ms of each copy of the n-th message on a link. An empty list means that the message is lost.
   * Links and nodes are identified by number.
   */
  arrivals(link: number, n: number, type: string): readonly number[];
  /** Whether the message of the last `arrivals` call is held: a leader change then delivers it early. */
  readonly isHeld: boolean;
  /** Records that a held message was released, and its total delay. */
  released(link: number, n: number, arrivesAfter: number): void;
  /** The duration of the node's n-th step of a kind, in ms. */
  duration(node: number, step: TimedStep, n: number): number;
  /** Whether the node's n-th sync fails. */
  syncError(node: number, n: number): CrashParameters | undefined;
  /** Whether the node's n-th start reads a wrong bit. */
  misread(node: number, n: number): CrashParameters | undefined;
  /** Whether the process dies when it passes the boundary for the n-th time. */
  crashAt(node: number, boundary: Boundary, n: number): CrashParameters | undefined;
  /** Ends all faults, and caps all delays. */
  heal(): void;
}

/** Names of the endpoints by number: the replicas, then the clients. A link's number is from * names.length + to. */
export type EndpointNames = readonly string[];

/** The caps on delays after healing, so that the liveness bounds don't depend on slow settings. */
const HEALED_DELAY_MS = 5;
const HEALED_STEP_MS = 1;

/**
 * Crashes are more likely at the most dangerous boundaries: where a write can be torn, where removed entries may still
 * be needed, and where a new store may not be durable yet.
 */
const CRASH_WEIGHTS: Partial<Record<Boundary, number>> = {
  "before persisting": 10,
  "in the background": 10,
  "after installing": 100,
};

/** Makes random choices with the probabilities in the settings. */
export class RandomChoices implements Choices {
  isHeld = false;
  readonly #settings: RunSettings;
  readonly #names: EndpointNames;
  readonly #networkRandom: Prng;
  readonly #processRandom: Prng;
  readonly #record: Decision[] | undefined;
  /** The positions of held messages in the record, by link and number. Their arrival times are filled in later. */
  readonly #heldAt = new Map<string, number>();
  #defaultArrivals: readonly number[];
  #isHealed = false;

  constructor(options: { settings: RunSettings; seed: string; names: EndpointNames; record: Decision[] | undefined }) {
    this.#settings = options.settings;
    this.#names = options.names;
    this.#networkRandom = new Prng(`${options.seed}/network`);
    this.#processRandom = new Prng(`${options.seed}/process`);
    this.#record = options.record;
    this.#defaultArrivals = [options.settings.network.delayMs];
  }

  arrivals(link: number, n: number, type: string): readonly number[] {
    this.isHeld = false;
    if (this.#isHealed) return this.#defaultArrivals;
    const arrivals = this.#randomArrivals(type);
    if (this.#record !== undefined && arrivals !== this.#defaultArrivals)
      this.#recordArrivals(this.#record, { link, n, arrivals });
    return arrivals;
  }

  #randomArrivals(type: string): readonly number[] {
    const { loss, duplication, holding, heldMaxMs, heldType } = this.#settings.network;
    const prng = this.#networkRandom;
    // A connection retransmits: a client's message is late instead of lost.
    if (this.#settings.clients.connections === true && type.startsWith("Client"))
      return this.#singleArrival(this.#randomDelay());
    if (loss > 0 && prng.chance(loss)) return [];
    if (type === heldType) {
      this.isHeld = true;
      return [heldMaxMs];
    }
    if (holding > 0 && prng.chance(holding)) {
      this.isHeld = true;
      return [prng.float() * heldMaxMs];
    }
    const first = this.#randomDelay();
    if (duplication > 0 && prng.chance(duplication)) return [first, this.#randomDuplicateDelay()];
    return this.#singleArrival(first);
  }

  #singleArrival(delay: number): readonly number[] {
    return delay === this.#defaultArrivals[0] ? this.#defaultArrivals : [delay];
  }

  #randomDuplicateDelay(): number {
    const { lateCopies = 0, heldMaxMs } = this.#settings.network;
    if (lateCopies > 0 && this.#networkRandom.chance(lateCopies)) return this.#networkRandom.float() * heldMaxMs;
    return this.#randomDelay() + this.#networkRandom.float();
  }

  #randomDelay(): number {
    const { delayMs, jitter, jitterMs } = this.#settings.network;
    if (jitter === 0 || !this.#networkRandom.chance(jitter)) return delayMs;
    return heavyTailed(this.#networkRandom, jitterMs);
  }

  #recordArrivals(
    record: Decision[],
    { link, n, arrivals }: { link: number; n: number; arrivals: readonly number[] },
  ): void {
    if (this.isHeld) this.#heldAt.set(`${link}/${n}`, record.length);
    record.push({ type: "message", link: linkName(this.#names, link), n, arrivesAfter: arrivals });
  }

  released(link: number, n: number, arrivesAfter: number): void {
    const at = this.#heldAt.get(`${link}/${n}`);
    if (at === undefined || this.#record === undefined) return;
    this.#record[at] = { type: "message", link: linkName(this.#names, link), n, arrivesAfter: [arrivesAfter] };
  }

  duration(node: number, step: TimedStep, n: number): number {
    const { slowness, slowMaxMs } = this.#settings.process;
    const usual = defaultDurationMs(this.#settings, step);
    if (this.#isHealed) return Math.min(usual, HEALED_STEP_MS);
    if (slowness === 0 || !this.#processRandom.chance(slowness)) return usual;
    const ms = this.#processRandom.float() * slowMaxMs;
    this.#record?.push({ type: "slow", node: this.#nameOf(node), step, n, ms });
    return ms;
  }

  syncError(node: number, n: number): CrashParameters | undefined {
    const { syncError } = this.#settings.process;
    if (this.#isHealed || syncError === 0 || !this.#processRandom.chance(syncError)) return undefined;
    const crash = this.#randomCrash();
    this.#record?.push({ type: "sync-error", node: this.#nameOf(node), n, ...crashFields(crash) });
    return crash;
  }

  misread(node: number, n: number): CrashParameters | undefined {
    const { misreading = 0 } = this.#settings.database ?? {};
    if (this.#isHealed || misreading === 0 || !this.#processRandom.chance(misreading)) return undefined;
    const crash = { ...this.#randomCrash(), damage: this.#processRandom.uint32() };
    this.#record?.push({ type: "misread", node: this.#nameOf(node), n, ...crash });
    return crash;
  }

  crashAt(node: number, boundary: Boundary, n: number): CrashParameters | undefined {
    const { crashAtBoundary } = this.#settings.process;
    const chance = crashAtBoundary * (CRASH_WEIGHTS[boundary] ?? 1);
    if (this.#isHealed || chance === 0 || !this.#processRandom.chance(chance)) return undefined;
    const crash = this.#randomCrash();
    this.#record?.push({ type: "die", node: this.#nameOf(node), boundary, n, ...crashFields(crash) });
    return crash;
  }

  heal(): void {
    this.#isHealed = true;
    this.#defaultArrivals = [Math.min(this.#settings.network.delayMs, HEALED_DELAY_MS)];
  }

  #randomCrash(): CrashParameters {
    return randomCrash(this.#processRandom, this.#settings);
  }

  #nameOf(node: number): string {
    return this.#names[node] ?? "";
  }
}

/** Chooses a random downtime for a crash, and the seed for its effect on the disk. */
export function randomCrash(prng: Prng, settings: RunSettings): CrashParameters {
  const { downMaxMs, tornWrites } = settings.process;
  const atLeast = prng.chance(0.3) ? electionMs(settings) : 0;
  return { downMs: prng.float() * downMaxMs + atLeast, damage: tornWrites ? prng.uint32() : undefined };
}

/** Converts crash parameters to the fields of a recorded decision. */
export function crashFields({ downMs, damage }: CrashParameters): { downMs: number; damage?: number } {
  return damage === undefined ? { downMs } : { downMs, damage };
}

/** Replays recorded decisions, and uses the fault-free default for everything else. */
export class ReplayedChoices implements Choices {
  readonly isHeld = false;
  readonly #settings: RunSettings;
  readonly #names: EndpointNames;
  readonly #messages = new Map<number, Map<number, readonly number[]>>();
  readonly #slow = new Map<string, number>();
  readonly #crashes = new Map<string, CrashParameters>();
  #defaultArrivals: readonly number[];
  #isHealed = false;

  constructor(options: { settings: RunSettings; names: EndpointNames; schedule: readonly Decision[] }) {
    this.#settings = options.settings;
    this.#names = options.names;
    this.#defaultArrivals = [options.settings.network.delayMs];
    for (const decision of options.schedule) this.#indexDecision(decision);
  }

  arrivals(link: number, n: number): readonly number[] {
    if (this.#isHealed) return this.#defaultArrivals;
    return this.#messages.get(link)?.get(n) ?? this.#defaultArrivals;
  }

  released(): void {}

  duration(node: number, step: TimedStep, n: number): number {
    const usual = defaultDurationMs(this.#settings, step);
    if (this.#isHealed) return Math.min(usual, HEALED_STEP_MS);
    return this.#slow.get(`${this.#names[node]}/${step}/${n}`) ?? usual;
  }

  syncError(node: number, n: number): CrashParameters | undefined {
    return this.#isHealed ? undefined : this.#crashes.get(`${this.#names[node]}/sync/${n}`);
  }

  misread(node: number, n: number): CrashParameters | undefined {
    return this.#isHealed ? undefined : this.#crashes.get(`${this.#names[node]}/start/${n}`);
  }

  crashAt(node: number, boundary: Boundary, n: number): CrashParameters | undefined {
    return this.#isHealed || this.#crashes.size === 0
      ? undefined
      : this.#crashes.get(`${this.#names[node]}/${boundary}/${n}`);
  }

  heal(): void {
    this.#isHealed = true;
    this.#defaultArrivals = [Math.min(this.#settings.network.delayMs, HEALED_DELAY_MS)];
  }

  #indexDecision(decision: Decision): void {
    switch (decision.type) {
      case "message":
        this.#indexMessage(decision);
        break;
      case "slow":
        this.#slow.set(`${decision.node}/${decision.step}/${decision.n}`, decision.ms);
        break;
      case "sync-error":
        this.#crashes.set(`${decision.node}/sync/${decision.n}`, { downMs: decision.downMs, damage: decision.damage });
        break;
      case "misread":
        this.#crashes.set(`${decision.node}/start/${decision.n}`, { downMs: decision.downMs, damage: decision.damage });
        break;
      case "die":
        this.#crashes.set(`${decision.node}/${decision.boundary}/${decision.n}`, {
          downMs: decision.downMs,
          damage: decision.damage,
        });
        break;
      default:
        break;
    }
  }

  #indexMessage({ link, n, arrivesAfter }: Extract<Incident, { type: "message" }>): void {
    const number = linkNumber(this.#names, link);
    if (number === undefined) return;
    const linkArrivals = this.#messages.get(number) ?? new Map<number, readonly number[]>();
    this.#messages.set(number, linkArrivals.set(n, arrivesAfter));
  }
}

/** Formats a link number as a name such as "n1>n2". */
function linkName(names: EndpointNames, link: number): string {
  return `${names[Math.floor(link / names.length)]}>${names[link % names.length]}`;
}

/** The number of a link; undefined when there are no such endpoints. */
export function linkNumber(names: EndpointNames, link: string): number | undefined {
  const [from = "", to = ""] = link.split(">");
  const [a, b] = [names.indexOf(from), names.indexOf(to)];
  return a < 0 || b < 0 ? undefined : a * names.length + b;
}
