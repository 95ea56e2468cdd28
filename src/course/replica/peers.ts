// The list of the other replicas.
import type { CourseAddress } from "../protocol.ts";

/** The other replicas, and the order in which they were last heard. */
export class Peers {
  /** Sorted, because the simulator passes the ids in any order. */
  readonly ids: readonly CourseAddress[];
  /** Ordered from least to most recently heard. */
  #bySilence: readonly CourseAddress[];

  constructor(ids: readonly CourseAddress[]) {
    this.ids = ids.toSorted();
    this.#bySilence = this.ids;
  }

  has(id: CourseAddress): boolean {
    return this.ids.includes(id);
  }

  heardFrom(sender: CourseAddress): void {
    this.#bySilence = [...this.#bySilence.filter((id) => id !== sender), sender];
  }

  /** The replica that has been silent for longest, or undefined if there is no other replica. */
  get mostSilent(): CourseAddress | undefined {
    return this.#bySilence[0];
  }
}
