// The other replicas, and which of their processes may take part in Raft.
//
// A replica that restarts without saved state has forgotten its vote and the entries that it confirmed. Say 1 and 2
// commit a put while 3 is cut off. Then 1 dies and 2 restarts. If 3 accepted the vote of the new process, it would lead
// without the put. So only the first process of each replica counts, and a restart without state is a permanent crash.
//
// A process is identified by its start time on the clock that all replicas share, and messages carry the start times
// that their sender knows. Followers rarely hear each other, so 3 may never have heard of the first process of 2. But if
// a process has started after 3 first knew a leader, it is either late or restarted. Only a leader admits such a process,
// because a leader has all committed entries. The others learn of the admission from its messages.
import type { CourseAddress } from "../protocol.ts";
import type { CoursePeerMessage, StartTimes } from "./peer-messages.ts";

/** A process that has restored its state continues the first one, so it claims the earliest start time. */
const startOfRestoredProcess = 0;

/** The other replicas, their first processes, and the order in which they were last heard. */
export class Peers {
  /** Sorted, because the simulator passes the ids in any order. */
  readonly ids: readonly CourseAddress[];
  /** Ordered from least to most recently heard. */
  #bySilence: readonly CourseAddress[];
  /** The start time of this process, and of the first known process of each other replica. */
  readonly #startTimes: Record<CourseAddress, number>;
  /** When this process first knew a leader. */
  #ledSince = Number.POSITIVE_INFINITY;

  constructor(options: { id: CourseAddress; others: readonly CourseAddress[]; isRestored: boolean }, now: number) {
    this.ids = options.others.toSorted();
    this.#bySilence = this.ids;
    this.#startTimes = { [options.id]: options.isRestored ? startOfRestoredProcess : Math.floor(now) };
  }

  get startTimes(): StartTimes {
    return this.#startTimes;
  }

  /** Whether to handle a message: its sender must be the first process of another replica. */
  admits({ from, started }: CoursePeerMessage, { isLeader }: { readonly isLeader: boolean }): boolean {
    const latestStart = this.#startTimes[from] ?? (isLeader ? Number.POSITIVE_INFINITY : this.#ledSince);
    return this.ids.includes(from) && (started?.[from] ?? startOfRestoredProcess) <= latestStart;
  }

  /** Records an admitted message. */
  hear({ from, started = {} }: CoursePeerMessage): void {
    this.#bySilence = [...this.#bySilence.filter((id) => id !== from), from];
    for (const id of this.ids) {
      const time = started[id];
      if (time !== undefined) this.#startTimes[id] = Math.min(time, this.#startTimes[id] ?? time);
    }
  }

  /** Records that this replica knows a leader. */
  leaderKnown(now: number): void {
    this.#ledSince = Math.min(this.#ledSince, now);
  }

  /** The replica that has been silent for longest, or undefined if there is no other replica. */
  get mostSilent(): CourseAddress | undefined {
    return this.#bySilence[0];
  }
}
