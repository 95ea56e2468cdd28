// --auto-compaction-under-pressure: a member compacts the oldest history before it fills the quota, the memory or the disk,
// and holds back the writes that are faster than that. pressure.ts has the rules.
//
// Any member may propose the compaction, because their limits may differ.

import { assert, messageOf } from "../../../base/index.ts";
import { noLeader, tooManyRequests } from "../errors.ts";
import { nextTurn, sleep } from "../sleep.ts";
import { winsRoom } from "./defragment.ts";
import type { DiskSpace } from "./disk-space.ts";
import { RETRY_MS, type SpaceParts, usedShare } from "./parts.ts";
import { isCompactionDue, revisionToCompact } from "./pressure.ts";

/** A long read can hold a compaction up. A write is then refused as one that is safe to retry. */
const WAIT_MS_MAX = 5000;

interface HeldWrite extends PromiseWithResolvers<void> {
  readonly bytes: number;
  readonly deadline: number;
}

export class PressureCompaction {
  private readonly parts: SpaceParts;
  private readonly disk: DiskSpace;
  private held: HeldWrite[] = [];
  private heldBytes = 0;
  private isProposing = false;
  /** The lowest used share since the log was replayed, or since the last deep compaction finished. */
  private lowest = 0;
  /**
   * A compaction is deep if it reaches this revision, as every compaction under pressure does. Other compactions
   * neither delay the next one nor raise its threshold: a steady series of them would prevent it forever.
   */
  private deepRevision = Number.NEGATIVE_INFINITY;
  /** The revision of a deep compaction whose scan hasn't finished. */
  private awaitedRevision: number | undefined;
  /** The revision after the replay of the log. */
  private openedRevision = Number.POSITIVE_INFINITY;
  private hasWriters = false;

  constructor(parts: SpaceParts, disk: DiskSpace) {
    this.disk = disk;
    this.parts = parts;
    parts.signal.addEventListener("abort", () => {
      for (const write of this.held.splice(0)) write.reject(noLeader());
    });
  }

  /**
   * Undefined: a write of `bytes` fits, or no compaction will make it fit. Otherwise the promise resolves when one of
   * these is true, or rejects with RpcError.
   */
  roomFor(bytes: number): Promise<void> | undefined {
    const { config, clock, signal } = this.parts;
    this.hasWriters = true;
    if (signal.aborted || this.admits(bytes)) return undefined;
    if (this.heldBytes >= config.memory.writeBytes) return Promise.reject(tooManyRequests());
    const write = { ...Promise.withResolvers<void>(), bytes, deadline: clock.now() + WAIT_MS_MAX };
    this.held.push(write);
    this.heldBytes += bytes;
    return write.promise;
  }

  /** Call it after each turn. `isAlarmed`: a NOSPACE alarm waits for room on this member. */
  check({ isAlarmed }: { readonly isAlarmed: boolean }): void {
    const { member } = this.parts;
    const { store } = member.watchable;
    this.disk.check({ isAlarmed, isHolding: this.held.length > 0 });
    if (this.held.length > 0) this.release();
    if (member.isCatchingUp || store.phase === "replaced") return;
    const used = Math.max(usedShare(member), this.disk.used);
    this.openedRevision = Math.min(this.openedRevision, store.revision);
    if (store.compactRevision >= this.deepRevision) {
      this.awaitedRevision ??= store.compactRevision;
      if (store.finishedCompactRevision < this.awaitedRevision) return;
      this.awaitedRevision = undefined;
      this.deepRevision = Math.max(revisionToCompact(store, 0), store.compactRevision + 1);
      this.lowest = used;
    }
    this.lowest = Math.min(this.lowest, used);
    if (this.isProposing || member.leader === 0n || !store.isCompactable || !member.replica.space.expectsRoom) return;
    // Under the alarm the store can't grow, but deletions can turn live keys into history.
    const isInUse = this.hasWriters || store.revision > this.openedRevision;
    const isNeeded =
      this.held.some(({ bytes }) => !member.replica.space.hasRoom(bytes) && !this.disk.isBusy(bytes)) ||
      (isAlarmed && isInUse);
    if (isNeeded || isCompactionDue({ used, lowest: this.lowest, isLeader: member.leader === member.memberId }))
      void this.compact(revisionToCompact(store, isNeeded && this.disk.isShort ? 1 : used), used);
  }

  /** False: the write must wait. Otherwise it fits, or will be refused. */
  private admits(bytes: number): boolean {
    const { space } = this.parts.member.replica;
    if (this.disk.isBusy(bytes)) return false;
    if (space.hasRoom(bytes)) {
      this.disk.admitted(bytes);
      return true;
    }
    return bytes >= this.parts.config.quotaBytes || !(space.expectsRoom || winsRoom(this.parts, this.disk));
  }

  private release(): void {
    const now = this.parts.clock.now();
    this.held = this.held.filter((write) => {
      if (this.admits(write.bytes)) write.resolve();
      else if (now >= write.deadline) write.reject(this.parts.member.leader === 0n ? noLeader() : tooManyRequests());
      else return true;
      this.heldBytes -= write.bytes;
      return false;
    });
    assert(this.held.length > 0 || this.heldBytes === 0, "only held writes count as held bytes");
  }

  private async compact(revision: number, used: number): Promise<void> {
    const { member, clock, log, observer, signal } = this.parts;
    assert(!this.isProposing, "one compaction is proposed at a time");
    this.isProposing = true;
    try {
      await nextTurn(clock); // `check` runs within a turn
      const result = await member.execute({ type: "compact", revision, by: "cluster" });
      if ("refused" in result) return; // another member was first
      const usedPercent = Math.round(100 * used);
      log.info(
        { revision, usedPercent },
        "compacted the oldest history, because the quota, the memory or the disk was filling up",
      );
      observer.repaired?.("compaction");
      void member.compacted(); // runs the scan at full speed
    } catch (error) {
      if (!signal.aborted) log.warn({ revision, error: messageOf(error) }, "cannot compact the revision history");
      await sleep(clock, RETRY_MS, signal);
    } finally {
      this.isProposing = false;
    }
  }
}
