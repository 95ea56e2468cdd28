// The source of all choices about messages and processes. They are either generated from the seed, or replayed from a
// list of decisions. The network and the machines use only the `Choices` interface, so they can't distinguish the two.
// Choices are stored only if `record` is given.
import { Prng } from "../../../base/index.ts";
import { electionMs, type RunSettings, usualMs } from "../settings.ts";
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
  death(node: number, boundary: Boundary, n: number): CrashParameters | undefined;
  /** Ends all faults, and caps all delays. */
  heal(): void;
}

/** Names of the endpoints by number: the replicas, then the clients. A link's number is from * names.length + to. */
export type EndpointNames = readonly string[];

/** The caps on delays after healing, so that the liveness bounds don't depend on slow settings. */
const CALM_DELAY_MS = 5;
const CALM_STEP_MS = 1;

/**
 * Crashes are more likely at the most dangerous boundaries: where a write can be torn, where removed entries may still
 * be needed, and where a new store may not be durable yet.
 */
const WEIGHTS: Partial<Record<Boundary, number>> = {
  "before persisting": 10,
  "in the background": 10,
  "after installing": 100,
};

/** Makes random choices with the probabilities in the settings. */
export class DrawnChoices implements Choices {
  isHeld = false;
  readonly #settings: RunSettings;
  readonly #names: EndpointNames;
  readonly #network: Prng;
  readonly #process: Prng;
  readonly #record: Decision[] | undefined;
  /** The positions of held messages in the record, by link and number. Their arrival times are filled in later. */
  readonly #heldAt = new Map<string, number>();
  #usual: readonly number[];
  #calm = false;

  constructor(options: { settings: RunSettings; seed: string; names: EndpointNames; record: Decision[] | undefined }) {
    this.#settings = options.settings;
    this.#names = options.names;
    this.#network = new Prng(`${options.seed}/network`);
    this.#process = new Prng(`${options.seed}/process`);
    this.#record = options.record;
    this.#usual = [options.settings.network.delayMs];
  }

  arrivals(link: number, n: number, type: string): readonly number[] {
    this.isHeld = false;
    if (this.#calm) return this.#usual;
    const arrivals = this.#drawArrivals(type);
    if (this.#record !== undefined && arrivals !== this.#usual) this.#note(this.#record, { link, n, arrivals });
    return arrivals;
  }

  #drawArrivals(type: string): readonly number[] {
    const { loss, duplication, holding, heldMaxMs, heldType } = this.#settings.network;
    const prng = this.#network;
    // A connection retransmits: a client's message is late instead of lost.
    if (this.#settings.clients.connections === true && type.startsWith("Client")) return this.#once(this.#drawDelay());
    if (loss > 0 && prng.chance(loss)) return [];
    if (type === heldType) {
      this.isHeld = true;
      return [heldMaxMs];
    }
    if (holding > 0 && prng.chance(holding)) {
      this.isHeld = true;
      return [prng.float() * heldMaxMs];
    }
    const first = this.#drawDelay();
    if (duplication > 0 && prng.chance(duplication)) return [first, this.#drawSecondDelay()];
    return this.#once(first);
  }

  #once(delay: number): readonly number[] {
    return delay === this.#usual[0] ? this.#usual : [delay];
  }

  #drawSecondDelay(): number {
    const { lateCopies = 0, heldMaxMs } = this.#settings.network;
    if (lateCopies > 0 && this.#network.chance(lateCopies)) return this.#network.float() * heldMaxMs;
    return this.#drawDelay() + this.#network.float();
  }

  #drawDelay(): number {
    const { delayMs, jitter, jitterMs } = this.#settings.network;
    if (jitter === 0 || !this.#network.chance(jitter)) return delayMs;
    return heavyTailed(this.#network, jitterMs);
  }

  #note(record: Decision[], { link, n, arrivals }: { link: number; n: number; arrivals: readonly number[] }): void {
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
    const usual = usualMs(this.#settings, step);
    if (this.#calm) return Math.min(usual, CALM_STEP_MS);
    if (slowness === 0 || !this.#process.chance(slowness)) return usual;
    const ms = this.#process.float() * slowMaxMs;
    this.#record?.push({ type: "slow", node: this.#nameOf(node), step, n, ms });
    return ms;
  }

  syncError(node: number, n: number): CrashParameters | undefined {
    const { syncError } = this.#settings.process;
    if (this.#calm || syncError === 0 || !this.#process.chance(syncError)) return undefined;
    const death = this.#drawCrash();
    this.#record?.push({ type: "sync-error", node: this.#nameOf(node), n, ...crashFields(death) });
    return death;
  }

  misread(node: number, n: number): CrashParameters | undefined {
    const { misreading = 0 } = this.#settings.database ?? {};
    if (this.#calm || misreading === 0 || !this.#process.chance(misreading)) return undefined;
    const death = { ...this.#drawCrash(), damage: this.#process.uint32() };
    this.#record?.push({ type: "misread", node: this.#nameOf(node), n, ...death });
    return death;
  }

  death(node: number, boundary: Boundary, n: number): CrashParameters | undefined {
    const { crashAtBoundary } = this.#settings.process;
    const chance = crashAtBoundary * (WEIGHTS[boundary] ?? 1);
    if (this.#calm || chance === 0 || !this.#process.chance(chance)) return undefined;
    const death = this.#drawCrash();
    this.#record?.push({ type: "die", node: this.#nameOf(node), boundary, n, ...crashFields(death) });
    return death;
  }

  heal(): void {
    this.#calm = true;
    this.#usual = [Math.min(this.#settings.network.delayMs, CALM_DELAY_MS)];
  }

  #drawCrash(): CrashParameters {
    return drawCrash(this.#process, this.#settings);
  }

  #nameOf(node: number): string {
    return this.#names[node] ?? "";
  }
}

/** Chooses a random downtime for a crash, and the seed for its effect on the disk. */
export function drawCrash(prng: Prng, settings: RunSettings): CrashParameters {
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
  readonly #deaths = new Map<string, CrashParameters>();
  #usual: readonly number[];
  #calm = false;

  constructor(options: { settings: RunSettings; names: EndpointNames; schedule: readonly Decision[] }) {
    this.#settings = options.settings;
    this.#names = options.names;
    this.#usual = [options.settings.network.delayMs];
    for (const decision of options.schedule) this.#learn(decision);
  }

  arrivals(link: number, n: number): readonly number[] {
    if (this.#calm) return this.#usual;
    return this.#messages.get(link)?.get(n) ?? this.#usual;
  }

  released(): void {}

  duration(node: number, step: TimedStep, n: number): number {
    const usual = usualMs(this.#settings, step);
    if (this.#calm) return Math.min(usual, CALM_STEP_MS);
    return this.#slow.get(`${this.#names[node]}/${step}/${n}`) ?? usual;
  }

  syncError(node: number, n: number): CrashParameters | undefined {
    return this.#calm ? undefined : this.#deaths.get(`${this.#names[node]}/sync/${n}`);
  }

  misread(node: number, n: number): CrashParameters | undefined {
    return this.#calm ? undefined : this.#deaths.get(`${this.#names[node]}/start/${n}`);
  }

  death(node: number, boundary: Boundary, n: number): CrashParameters | undefined {
    return this.#calm || this.#deaths.size === 0
      ? undefined
      : this.#deaths.get(`${this.#names[node]}/${boundary}/${n}`);
  }

  heal(): void {
    this.#calm = true;
    this.#usual = [Math.min(this.#settings.network.delayMs, CALM_DELAY_MS)];
  }

  #learn(decision: Decision): void {
    switch (decision.type) {
      case "message":
        this.#learnMessage(decision);
        break;
      case "slow":
        this.#slow.set(`${decision.node}/${decision.step}/${decision.n}`, decision.ms);
        break;
      case "sync-error":
        this.#deaths.set(`${decision.node}/sync/${decision.n}`, { downMs: decision.downMs, damage: decision.damage });
        break;
      case "misread":
        this.#deaths.set(`${decision.node}/start/${decision.n}`, { downMs: decision.downMs, damage: decision.damage });
        break;
      case "die":
        this.#deaths.set(`${decision.node}/${decision.boundary}/${decision.n}`, {
          downMs: decision.downMs,
          damage: decision.damage,
        });
        break;
      default:
        break;
    }
  }

  #learnMessage({ link, n, arrivesAfter }: Extract<Incident, { type: "message" }>): void {
    const number = linkNumber(this.#names, link);
    if (number === undefined) return;
    const ofLink = this.#messages.get(number) ?? new Map<number, readonly number[]>();
    this.#messages.set(number, ofLink.set(n, arrivesAfter));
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
