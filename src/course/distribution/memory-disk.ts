// An in-memory stand-in for a replica's state file, for restarts in virtual time.
import type { CourseReplicaOptions, DurableState } from "../replica/index.ts";

/** Stores a replica's persistent state in memory, with the same semantics as the state file. */
export class MemoryDisk {
  /** Undefined until a replica has started. */
  #state: DurableState | undefined;

  /** The replica's options for restoring from this disk and persisting to it. */
  replicaOptions(): Required<Pick<CourseReplicaOptions, "restored" | "persist">> {
    const restored = this.#state;
    this.#state ??= {};
    return { restored, persist: (changes) => this.#save(changes) };
  }

  #save({ entries: added = [], ...rest }: DurableState): void {
    const from = added[0]?.index ?? Number.POSITIVE_INFINITY;
    const kept = (this.#state?.entries ?? []).filter(({ index }) => index < from);
    this.#state = { ...this.#state, ...rest, entries: [...kept, ...added] };
  }
}
