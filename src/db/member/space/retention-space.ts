// Measures the disk space that a leader may spend on old log segments for its followers (log-retention.ts). The log can
// have a volume of its own (--wal-dir), which nothing else measures.
import { retainedBytesMax } from "../../mvcc/index.ts";
import { FreeSpaceQuery } from "./free-space-query.ts";
import type { LoopAccess, SpaceParts } from "./parts.ts";

type Parts = Pick<SpaceParts, "member" | "clock" | "storage"> & LoopAccess;

export class RetentionSpace {
  private readonly parts: Parts;
  /** Undefined if the log is on the store's volume. */
  private readonly logQuery: FreeSpaceQuery | undefined;
  /** The last result of `logQuery`. */
  private logFreeBytes = 0;

  constructor(parts: Parts) {
    const { logVolume } = parts.storage;
    this.parts = parts;
    this.logQuery = logVolume && new FreeSpaceQuery(logVolume, parts);
  }

  /** Whether the log has segments that it would give up for lack of space. */
  get isInUse(): boolean {
    return this.parts.member.replica.logNeeds.reclaimableBytes > 0;
  }

  /** The space that the store's volume would gain if the log gave up those segments. */
  get reclaimableBytes(): number {
    return this.logQuery === undefined ? this.parts.member.replica.logNeeds.reclaimableBytes : 0;
  }

  /** Starts to measure the log's volume, if it has its own. The result applies to later calls of `bytesMax`. */
  measure(): void {
    if (this.logQuery === undefined || this.logQuery.isPending) return;
    const onResult = ({ freeBytes }: { readonly freeBytes: number }): void => {
      this.logFreeBytes = freeBytes;
    };
    this.logQuery.start(onResult, { mayBlock: false });
  }

  /** Returns the limit, given the free space of the store's volume and the size of the store's pages. */
  bytesMax({ freeBytes, storeBytes }: { readonly freeBytes: number; readonly storeBytes: number }): number {
    return this.logQuery === undefined ? retainedBytesMax(freeBytes, storeBytes) : retainedBytesMax(this.logFreeBytes);
  }
}
