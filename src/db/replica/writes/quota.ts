// The quota and the memory limit of a member (etcd: NOSPACE). Writes that exceed them are rejected before they are
// proposed.
//
// A member can't reject entries that are already committed. For those entries, `awaitsCompaction` and `hasTooManyRows`
// slow down the apply loop until memory is free.
//
// The store buffers its changes as rows, which take memory until they are committed to its database file. That commit
// is unrelated to Raft's. A `quotaBytes` or `memoryBytesMax` of 0 disables that limit.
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
 * With `compactsUnderPressure`, writes in flight may exceed the store's memory limit until the next compaction. The
 * alarm is raised anyway if usage stays above OVERDRAWN_SHARE of the limit for OVERDRAWN_TICKS, because that means that
 * members with more memory are still accepting writes.
 */
const OVERDRAWN_SHARE = 1.1;
const OVERDRAWN_TICKS = 10;

/** The alarm is proposed again after this many ticks if it is not active yet. */
const RETRY_TICKS = 10;

/**
 * Enforces the limits, and raises the NOSPACE alarm, during which the whole cluster rejects writes that need space. A
 * member raises the alarm when a client's request does not fit, or when writes committed through other members exhaust
 * its memory.
 */
export class Quota {
  /** How much the store may still grow on disk. See Replica.setDiskSpace. */
  diskHeadroomBytes = Number.POSITIVE_INFINITY;
  private readonly context: ReplicaContext;
  private readonly proposals: Proposals;
  private ticksUntilRetry = 0;
  private overdrawnTicks = 0;

  constructor(context: ReplicaContext, proposals: Proposals) {
    this.context = context;
    this.proposals = proposals;
  }

  /** Raises the alarm if the memory is full and compaction is not going to free enough of it. */
  tick(): void {
    if (this.ticksUntilRetry > 0) this.ticksUntilRetry--;
    if (this.used.memory < OVERDRAWN_SHARE) this.overdrawnTicks = 0;
    if (!this.isMemoryFull || this.awaitsCompaction) return;
    if (!this.expectsSpace) return this.raiseAlarm();
    // This count accumulates only from OVERDRAWN_SHARE on. At a lower usage, every tick resets it above.
    this.overdrawnTicks++;
    if (this.overdrawnTicks > OVERDRAWN_TICKS) this.raiseAlarm();
  }

  /**
   * Whether the store can grow by `bytes` within its quota and its disk space, and is below its memory limit.
   * `spareShare`, from 0 to 1, requires headroom: that share of the quota, of the memory limit and, on disk, of the
   * store's size.
   */
  hasSpace(bytes: number, spareShare = 0): boolean {
    const { quotaBytes, memoryBytesMax } = this.context.limits;
    const { sizeBytes } = this.context.watchable.store;
    const isQuotaReached = quotaBytes > 0 && sizeBytes + bytes >= (1 - spareShare) * quotaBytes;
    const isDiskFull = bytes + spareShare * sizeBytes >= this.diskHeadroomBytes;
    const spareBytesMin = spareShare * STORE_SHARE * memoryBytesMax;
    return !isQuotaReached && !isDiskFull && this.spareBytes > spareBytesMin;
  }

  /** Whether the store has used half of its quota, its memory or its disk, which has `freeBytes` left. */
  isShortOfSpace(freeBytes: number): boolean {
    return !this.hasSpace(0, 1 / 2) || freeBytes < this.context.watchable.store.sizeBytes;
  }

  /** Whether less than a tenth of a limit is left, so that writes will soon have to wait for a compaction. */
  get isNearlyFull(): boolean {
    return !this.hasSpace(0, 1 / 10);
  }

  /**
   * Whether automatic compaction (`compactsUnderPressure`) may still free space, because a compaction is running or
   * could be started. None can be started during a CORRUPT alarm.
   */
  get expectsSpace(): boolean {
    const { limits, watchable, cluster } = this.context;
    const { store } = watchable;
    if (!limits.compactsUnderPressure) return false;
    if (store.compaction !== "done") return true;
    return store.isCompactable && !cluster().hasAlarm("corrupt");
  }

  /** The used share of each limit, or 0 if that limit is disabled. Writes are rejected when a share reaches 1. */
  get used(): { readonly quota: number; readonly memory: number } {
    const { quotaBytes, memoryBytesMax } = this.context.limits;
    const { sizeBytes, memoryBytes } = this.context.watchable.store;
    return {
      quota: quotaBytes > 0 ? sizeBytes / quotaBytes : 0,
      memory: memoryBytesMax > 0 ? memoryBytes / (STORE_SHARE * memoryBytesMax) : 0,
    };
  }

  /** The memory left within the store's limit. A second store that is received from the leader may use it. */
  get spareBytes(): number {
    const { memoryBytesMax } = this.context.limits;
    if (memoryBytesMax === 0) return Number.POSITIVE_INFINITY;
    return STORE_SHARE * memoryBytesMax - this.context.watchable.store.memoryBytes;
  }

  /**
   * Whether the next entry must wait until a compaction has freed memory. A member that catches up applies entries
   * faster than it compacts, so it would hold the old keys and the new ones together, which the leader never did.
   * During a NOSPACE alarm, no entry adds keys, so there is no need to wait.
   */
  get awaitsCompaction(): boolean {
    const { store, delaysCompaction: isHeldByWatchers } = this.context.watchable;
    if (store.compaction === "done") return false;
    // A "held" compaction is blocked by readers. Wait only for watchers, because they block it for a limited time.
    if (store.compaction === "held" && !isHeldByWatchers) return false;
    return this.isMemoryFull && !this.context.cluster().hasAlarm("nospace");
  }

  /**
   * Whether the uncommitted rows take too much of the free memory. Not every deletion can be rejected in advance: a
   * lease expires with any number of keys, and deletions that fit one at a time may follow each other in the log.
   */
  get hasTooManyRows(): boolean {
    const { memoryBytesMax } = this.context.limits;
    const { pendingWrites, memoryBytes } = this.context.watchable.store;
    return memoryBytesMax > 0 && pendingWrites * DELETION_BYTES > ROWS_SHARE * (memoryBytesMax - memoryBytes);
  }

  /** Returns the reason to reject a command before it is proposed, if any. "no-space" also raises the NOSPACE alarm. */
  refusalOf(command: MemberCommand): "no-space" | "too-many-deletions" | undefined {
    if (this.deletesTooManyKeys(rangesDeletedBy(command))) return "too-many-deletions";
    const needed = spaceFor(command);
    if (needed === 0 || this.hasSpace(needed)) return undefined;
    this.raiseAlarm();
    return "no-space";
  }

  /**
   * Whether deleting these ranges needs more memory than is free. Deleting a single key is always allowed. The keys in
   * the ranges are counted only if the whole store has too many keys to delete at once.
   */
  private deletesTooManyKeys(ranges: readonly DeleteRangeRequest[]): boolean {
    const { memoryBytesMax } = this.context.limits;
    const { store } = this.context.watchable;
    const deletionsMax = (memoryBytesMax - store.memoryBytes) / DELETION_BYTES;
    if (ranges.length === 0 || memoryBytesMax === 0 || store.liveKeys <= deletionsMax) return false;
    const deletions = ranges.reduce((sum, range) => sum + store.countKeys(range), 0);
    return deletions > Math.max(1, deletionsMax);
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
 * Returns the bytes that a command may add to the store, by etcd's estimate. During a NOSPACE alarm, commands with a
 * nonzero estimate are rejected.
 */
export function spaceFor(command: MemberCommand): number {
  if (command.type === "lease-grant") return LEASE_BYTES;
  if (command.type === "increment") return VERSION_BYTES + command.request.key.length + COUNTER_BYTES;
  return command.type === "put" || command.type === "txn" ? spaceForOp(command) : 0;
}

function spaceForOp(op: RequestOp): number {
  if (op.type === "put") return VERSION_BYTES + op.request.key.length + (op.request.value?.length ?? 0);
  if (op.type !== "txn") return 0;
  return Math.max(spaceForAll(op.request.success), spaceForAll(op.request.failure));
}

function spaceForAll(ops: readonly RequestOp[]): number {
  return ops.reduce((sum, op) => sum + spaceForOp(op), 0);
}

function rangesDeletedBy(command: MemberCommand): readonly DeleteRangeRequest[] {
  if (command.type === "put") return []; // a fast path for the most common command
  const parts = command.type === "txn" ? partsOf(command.request) : [command];
  const ranges: DeleteRangeRequest[] = [];
  for (const part of parts) {
    if (part.type === "delete-range" && part.request.rangeEnd !== undefined) ranges.push(part.request);
  }
  return ranges;
}
