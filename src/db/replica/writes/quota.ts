// The quota and the memory limit of a member (etcd: NOSPACE). Writes that exceed them are refused before they are
// proposed.
//
// A member can't refuse what is already committed. For those entries, `awaitsCompaction` and `hasTooManyRows` slow down
// the apply loop until memory is free.
import { type DeleteRangeRequest, partsOf, type RequestOp } from "../../mvcc/index.ts";
import type { MemberCommand } from "../commands/member-command.ts";
import type { ReplicaContext } from "../context.ts";
import type { Proposals } from "./proposals.ts";

/**
 * The share of `memoryBytesMax` that the store may fill. The rest is for deletions, which take extra memory until they
 * are compacted.
 */
export const STORE_SHARE = 0.6;
/** Memory per deleted key until its row is committed. */
const DELETION_BYTES = 1100;
/** The share of the free memory that the uncommitted rows of a long command may take. */
const ROWS_SHARE = 1 / 3;

/** The overhead of a key's version and of a lease, by etcd's estimate. */
const VERSION_BYTES = 256;
const LEASE_BYTES = 64;
/** The longest value of a counter. */
const COUNTER_BYTES = String(Number.MIN_SAFE_INTEGER).length;

/**
 * Under pressure, writes in flight may overfill the keys' memory until the compaction follows them. The alarm is raised
 * if more than this share stays filled for so many ticks: members with more memory are then still accepting writes.
 */
const OVERDRAWN_SHARE = 1.1;
const OVERDRAWN_TICKS = 10;

/** After so many ticks the alarm is proposed again, if it isn't raised yet. */
const RETRY_TICKS = 10;

/**
 * Under the alarm the whole cluster refuses writes that need space. A member raises it when a client's request doesn't
 * fit, and when commands of other members use up its memory: it can't refuse what is committed.
 */
export class Quota {
  /** See Replica.setDiskSpace. */
  diskRoomBytes = Number.POSITIVE_INFINITY;
  private readonly context: ReplicaContext;
  private readonly proposals: Proposals;
  private ticksUntilRetry = 0;
  private overdrawnTicks = 0;

  constructor(context: ReplicaContext, proposals: Proposals) {
    this.context = context;
    this.proposals = proposals;
  }

  tick(): void {
    if (this.ticksUntilRetry > 0) this.ticksUntilRetry--;
    if (this.used.memory < OVERDRAWN_SHARE) this.overdrawnTicks = 0;
    if (!this.isMemoryFull || this.awaitsCompaction) return;
    if (!this.expectsRoom || ++this.overdrawnTicks > OVERDRAWN_TICKS) this.raiseAlarm();
  }

  /** Whether the store stays below both limits and fits its disk with `bytes` more, and `spareShare` of each remains free. */
  hasRoom(bytes: number, spareShare = 0): boolean {
    const { quotaBytes, memoryBytesMax } = this.context.limits;
    const isQuotaReached =
      quotaBytes > 0 && this.context.watchable.store.sizeBytes + bytes >= (1 - spareShare) * quotaBytes;
    const isDiskFull = bytes + spareShare * this.context.watchable.store.sizeBytes >= this.diskRoomBytes;
    return !isQuotaReached && !isDiskFull && this.spareBytes > spareShare * STORE_SHARE * memoryBytesMax;
  }

  /** Whether the store has used half of its quota, its memory or its disk, which has `freeBytes` left. */
  isShortOfSpace(freeBytes: number): boolean {
    return !this.hasRoom(0, 1 / 2) || freeBytes < this.context.watchable.store.sizeBytes;
  }

  /** Whether a compaction under pressure is running, or may still free something. CORRUPT refuses compactions. */
  get expectsRoom(): boolean {
    const { limits, watchable, cluster } = this.context;
    const { store } = watchable;
    return (
      limits.compactsUnderPressure &&
      (store.compaction !== "done" || (store.isCompactable && !cluster().hasAlarm("corrupt")))
    );
  }

  /** The used share of each limit. Writes are refused at 1. Without a limit it is 0. */
  get used(): { readonly quota: number; readonly memory: number } {
    const { quotaBytes, memoryBytesMax } = this.context.limits;
    const { sizeBytes, memoryBytes } = this.context.watchable.store;
    return {
      quota: quotaBytes > 0 ? sizeBytes / quotaBytes : 0,
      memory: memoryBytesMax > 0 ? memoryBytes / (STORE_SHARE * memoryBytesMax) : 0,
    };
  }

  /** The memory that is left for a second store, received from the leader. */
  get spareBytes(): number {
    const { memoryBytesMax } = this.context.limits;
    if (memoryBytesMax === 0) return Number.POSITIVE_INFINITY;
    return STORE_SHARE * memoryBytesMax - this.context.watchable.store.memoryBytes;
  }

  /**
   * The next entry must wait until a compaction has freed memory. A member that catches up applies entries faster than
   * it compacts, so it would hold the old keys and the new ones together, which the leader never did. Under the alarm
   * no entry adds keys.
   */
  get awaitsCompaction(): boolean {
    const { store, delaysCompaction } = this.context.watchable;
    // Watchers hold a compaction only for a limited time, so it is safe to wait for them.
    if (store.compaction === "done" || (store.compaction === "held" && !delaysCompaction)) return false;
    return this.isMemoryFull && !this.context.cluster().hasAlarm("nospace");
  }

  /**
   * The rows that wait for a commit take too much of the free memory. Not every deletion can be refused in advance: a
   * lease expires with any number of keys, and deletions that fit one at a time may follow each other in the log.
   */
  get hasTooManyRows(): boolean {
    const { memoryBytesMax } = this.context.limits;
    const { pendingWrites, memoryBytes } = this.context.watchable.store;
    return memoryBytesMax > 0 && pendingWrites * DELETION_BYTES > ROWS_SHARE * (memoryBytesMax - memoryBytes);
  }

  /** The reason to refuse a command before it is proposed, if any. Raises the alarm if it doesn't fit. */
  refusalOf(command: MemberCommand): "no-space" | "too-many-deletions" | undefined {
    if (this.areTooMany(rangesDeletedBy(command))) return "too-many-deletions";
    const needed = spaceFor(command);
    if (needed === 0 || this.hasRoom(needed)) return undefined;
    this.raiseAlarm();
    return "no-space";
  }

  /** Counts the keys only if there may be too many. */
  private areTooMany(ranges: readonly DeleteRangeRequest[]): boolean {
    const { memoryBytesMax } = this.context.limits;
    const { store } = this.context.watchable;
    const deletionsMax = (memoryBytesMax - store.memoryBytes) / DELETION_BYTES;
    if (ranges.length === 0 || memoryBytesMax === 0 || store.liveKeys <= deletionsMax) return false;
    return ranges.reduce((sum, range) => sum + store.countKeys(range), 0) > Math.max(1, deletionsMax);
  }

  private get isMemoryFull(): boolean {
    return this.spareBytes <= 0;
  }

  private raiseAlarm(): void {
    if (this.ticksUntilRetry > 0 || this.context.cluster().hasAlarm("nospace")) return;
    this.ticksUntilRetry = RETRY_TICKS;
    const alarm = { memberId: this.context.self.member, type: "nospace" } as const;
    this.proposals.enqueue({ type: "alarm", action: "activate", alarm, by: "cluster" }, { isSilent: true });
  }
}

/**
 * The bytes that a command may need, by etcd's estimate. Commands that need some are refused under the alarm NOSPACE.
 */
export function spaceFor(command: MemberCommand): number {
  if (command.type === "lease-grant") return LEASE_BYTES;
  if (command.type === "increment") return VERSION_BYTES + command.request.key.length + COUNTER_BYTES;
  return command.type === "put" || command.type === "txn" ? spaceForOp(command) : 0;
}

function spaceForOp(op: RequestOp): number {
  if (op.type === "put") return VERSION_BYTES + op.request.key.length + (op.request.value?.length ?? 0);
  if (op.type !== "txn") return 0;
  const [success, failure] = [op.request.success, op.request.failure].map(spaceForAll);
  return Math.max(success ?? 0, failure ?? 0);
}

function spaceForAll(ops: readonly RequestOp[]): number {
  return ops.reduce((sum, op) => sum + spaceForOp(op), 0);
}

function rangesDeletedBy(command: MemberCommand): readonly DeleteRangeRequest[] {
  if (command.type === "put") return [];
  const parts = command.type === "txn" ? partsOf(command.request) : [command];
  const ranges: DeleteRangeRequest[] = [];
  for (const part of parts) {
    if (part.type === "delete-range" && part.request.rangeEnd !== undefined) ranges.push(part.request);
  }
  return ranges;
}
