// The clock of a replica's process, and the ticks that it gives the replica.
import type { CourseReplica } from "./course-replica.ts";
import { courseSettings } from "./settings.ts";

const { tickMs } = courseSettings.raft;

/** With nothing to do, a replica wakes up once in so many ticks: waking costs 0.1 ms of processor time, more than all that it then does. */
const idleTicks = 5;

/** The clock of the machine, which all replicas share; performance.now() begins anew in every process. */
export function machineClockMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** Gives a replica its ticks: one by one while it is pressed, else several at once. */
export class Ticks {
  readonly #replica: CourseReplica;
  readonly #afterwards: () => void;
  #timer: NodeJS.Timeout | undefined;
  /** How many ticks the timer stands for; 0: it is not set. */
  #ticks = 0;

  constructor(replica: CourseReplica, afterwards: () => void) {
    this.#replica = replica;
    this.#afterwards = afterwards;
  }

  /**
   * Sets the timer. If the replica was idle and is pressed now, the ticks of the idle time are left out: counted, they would make what it has
   * just sent look lost.
   */
  reschedule(): void {
    const ticks = this.#replica.isUrgent ? 1 : idleTicks;
    if (this.#ticks > 0 && this.#ticks <= ticks) return;
    clearTimeout(this.#timer);
    this.#ticks = ticks;
    this.#timer = setTimeout(() => this.#pass(), ticks * tickMs);
  }

  /** A timer that goes off late stands for no more ticks: on a busy machine, what is awaited is late as well, and not lost. */
  #pass(): void {
    for (let tick = 0; tick < this.#ticks; tick++) this.#replica.tick(machineClockMs());
    this.#afterwards();
    this.#ticks = 0;
    this.reschedule();
  }
}
