// The entries on each replica's disk over time.
//
// A `persist` event reports only the last durable index, which does not identify the entries. If a follower has entries
// 1 to 7 on disk, and a new leader replaces entry 5, the new entry 5 is not on disk until its own write has completed.
import type { PersistEvent, StateEvent, TraceEntry, TraceNodeId } from "../../trace/index.ts";

export type EntryId = Pick<TraceEntry, "index" | "term">;

/** The result of a completed write. Its entries replace all entries from their first index on. */
interface Write {
  readonly event: number;
  readonly entries: readonly TraceEntry[];
  readonly lastIndex: number;
  readonly snapshotIndex: number;
}

interface Disk {
  /** The appended entries whose write has not completed, oldest first. */
  pending: (readonly TraceEntry[])[];
  /** The number of pending writes that waited for the last sync. The next sync can complete all of them. */
  waitingCount: number;
  readonly writes: Write[];
  /** Whether the next state event reports the log that a restart has read from the disk. */
  isRecovering: boolean;
}

export class Disks {
  readonly #disks = new Map<TraceNodeId, Disk>();
  #isTraced = false;

  /** Whether a replica's disk holds an entry after an event. Undefined if the trace does not show writes of entries. */
  holds(replica: TraceNodeId, { index, term }: EntryId, event: number): boolean | undefined {
    if (!this.#isTraced) return undefined;
    const { writes } = this.#diskOf(replica);
    const { lastIndex = 0, snapshotIndex = 0 } = writes.findLast((write) => write.event <= event) ?? {};
    if (index > lastIndex) return false;
    const { entries = [] } =
      writes.findLast(
        (write) => write.event <= event && (write.entries[0]?.index ?? Number.POSITIVE_INFINITY) <= index,
      ) ?? {};
    return entries.some((entry) => entry.index === index && entry.term === term) || index <= snapshotIndex;
  }

  append({ replica, log = [] }: StateEvent, event: number): void {
    const disk = this.#diskOf(replica);
    const appended = log.flatMap((change) => (change.kind === "append" ? [change.entries] : []));
    if (!disk.isRecovering) {
      disk.pending.push(...appended);
      return;
    }
    const { lastIndex = 0, snapshotIndex = 0 } = disk.writes.at(-1) ?? {};
    for (const entries of appended) disk.writes.push({ event, entries, lastIndex, snapshotIndex });
    disk.pending = [];
    disk.waitingCount = 0;
    disk.isRecovering = false;
  }

  persist({ replica, phase, lastIndex, snapshotIndex }: PersistEvent, event: number): void {
    if (lastIndex === undefined) return;
    this.#isTraced ||= phase === "start";
    if (phase !== "done") return;
    const disk = this.#diskOf(replica);
    const endsThere = (entries: readonly TraceEntry[]) => entries.at(-1)?.index === lastIndex;
    const count =
      disk.pending.slice(0, disk.waitingCount).findLastIndex(endsThere) + 1 || disk.pending.findIndex(endsThere) + 1;
    const result = { event, lastIndex, snapshotIndex: snapshotIndex ?? disk.writes.at(-1)?.snapshotIndex ?? 0 };
    for (const entries of count === 0 ? [[]] : disk.pending.splice(0, count)) disk.writes.push({ ...result, entries });
    disk.waitingCount = disk.pending.length;
  }

  restart(replica: TraceNodeId): void {
    this.#diskOf(replica).isRecovering = true;
  }

  #diskOf(replica: TraceNodeId): Disk {
    const disk = this.#disks.get(replica) ?? { pending: [], waitingCount: 0, writes: [], isRecovering: false };
    this.#disks.set(replica, disk);
    return disk;
  }
}
