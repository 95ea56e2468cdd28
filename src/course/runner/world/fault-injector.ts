// Message loss, delay, reordering and duplication. The faults of the n-th message on a directed link depend only on the
// seed, the link and n, so the order in which links are used doesn't change them.
import { Prng } from "../../../base/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import type { LinkFaults } from "../config/config.ts";

/** The faults of one message. */
export interface InjectedFaults {
  readonly lost: boolean;
  /** Delays in ms of the message and of its copies; one element unless it is duplicated. */
  readonly delaysMs: readonly number[];
  /** Whether later messages on the link may overtake it. */
  readonly mayBeOvertaken: boolean;
}

/** Generates random faults for all links of a run. */
export class FaultInjector {
  readonly #seed: string;
  readonly #drops: number;
  readonly #faults: LinkFaults;
  readonly #links = new Map<string, Prng>();

  /** `drops` is the probability of loss. */
  constructor({ seed, drops, faults }: { seed: string; drops: number; faults: LinkFaults }) {
    this.#seed = seed;
    this.#drops = drops;
    this.#faults = faults;
  }

  /** The faults of the next message from `from` to `to`. */
  next({ from, to }: { from: CourseAddress; to: CourseAddress }): InjectedFaults {
    const name = `${from}/${to}`;
    let random = this.#links.get(name);
    if (random === undefined) {
      random = new Prng(`${this.#seed}/link/${name}`);
      this.#links.set(name, random);
    }
    return this.#randomFaults(random);
  }

  /** Consumes a fixed number of random values, so that a message's faults don't depend on earlier outcomes. */
  #randomFaults(random: Prng): InjectedFaults {
    const { delayMs, jitterMs, reorder, reorderMs, duplicate } = this.#faults;
    const lost = random.chance(this.#drops);
    const jitter = random.float() * jitterMs;
    const reordered = random.chance(reorder);
    const heldBack = random.float() * reorderMs;
    const duplicated = random.chance(duplicate);
    const secondJitter = random.float() * jitterMs;
    const first = delayMs + jitter + (reordered ? heldBack : 0);
    return {
      lost,
      delaysMs: duplicated ? [first, delayMs + secondJitter] : [first],
      mayBeOvertaken: reordered,
    };
  }
}
