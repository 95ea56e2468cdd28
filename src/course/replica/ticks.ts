// The clock of a replica's process, and the ticks that it gives the replica.
import type { CourseReplica } from "./course-replica.ts";
import { courseSettings } from "./settings.ts";

const { tickMs } = courseSettings.raft;

/** An idle replica wakes once per this many ticks. Waking costs 0.1 ms of CPU time, more than the work that follows. */
const idleTicks = 5;

/** The machine's monotonic clock, which all replicas share. performance.now() restarts in every process. */
export function machineClockMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** Delivers a replica's ticks: one by one while a client waits (`isUrgent`), and otherwise in batches. */
export class Ticks {
  readonly #replica: CourseReplica;
  /** Called after each batch of ticks, to send the messages that they have produced. */
  readonly #afterTicks: () => void;
  #timer: NodeJS.Timeout | undefined;
  /** The number of ticks that the pending timer will deliver, or 0 if no timer is pending. */
  #ticks = 0;

  constructor(replica: CourseReplica, afterTicks: () => void) {
    this.#replica = replica;
    this.#afterTicks = afterTicks;
  }

  /**
   * Sets the timer, or shortens it if an idle replica has become urgent. In that case the ticks of the elapsed idle
   * time are dropped, because they would make the messages that the replica has just sent time out.
   */
  reschedule(): void {
    const ticks = this.#replica.isUrgent ? 1 : idleTicks;
    const firesSoonEnough = this.#ticks > 0 && this.#ticks <= ticks;
    if (firesSoonEnough) return;
    clearTimeout(this.#timer);
    this.#ticks = ticks;
    this.#timer = setTimeout(() => this.#deliver(), ticks * tickMs);
  }

  /**
   * Delivers the scheduled ticks. A late timer adds none, because on a busy machine responses are late too, not lost.
   */
  #deliver(): void {
    for (let tick = 0; tick < this.#ticks; tick++) this.#replica.tick(machineClockMs());
    this.#afterTicks();
    this.#ticks = 0;
    this.reschedule();
  }
}
