// An in-memory stand-in for a replica's state file, for restarts in virtual time.
import type { CourseReplicaOptions, DurableState } from "../replica/index.ts";

/** Keeps what a replica persists, the way the state file does. */
export class MemoryDisk {
  #state: DurableState = {};

  /** The replica's options for restoring from this disk and persisting to it. */
  past(): Required<Pick<CourseReplicaOptions, "restored" | "persist">> {
    return { restored: this.#state, persist: (news) => this.#save(news) };
  }

  #save({ entries: added = [], ...rest }: DurableState): void {
    const from = added[0]?.index ?? Number.POSITIVE_INFINITY;
    const kept = (this.#state.entries ?? []).filter(({ index }) => index < from);
    this.#state = { ...this.#state, ...rest, entries: [...kept, ...added] };
  }
}
