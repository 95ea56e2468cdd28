// Coordinates the background tasks that keep the store writable without an operator: compacting when space runs low,
// defragmenting, and disarming the NOSPACE alarm.

import { type Effects, type MemberCommand, spaceFor } from "../../replica/index.ts";
import type { WriteGate } from "../replicated-member.ts";
import { defragmentWhenDue } from "./defragment.ts";
import { DiskSpace } from "./disk-space.ts";
import type { SpaceParts } from "./parts.ts";
import { PressureCompaction } from "./pressure-compaction.ts";
import { SpaceAlarm } from "./space-alarm.ts";

export class SpaceKeeper implements WriteGate {
  private readonly alarm: SpaceAlarm;
  /** Undefined if compaction under pressure is off. Disarming the alarm is then the only task. */
  private readonly compaction: PressureCompaction | undefined;
  private readonly stopping = new AbortController();

  /** Starts the tasks, or returns undefined if none is enabled. Call this before the first turn of ReplicaLoop. */
  static start(parts: Omit<SpaceParts, "signal">): SpaceKeeper | undefined {
    const { compactionUnderPressure, endsSpaceAlarm } = parts.config;
    return compactionUnderPressure === "on" || endsSpaceAlarm === true ? new SpaceKeeper(parts) : undefined;
  }

  private constructor(given: Omit<SpaceParts, "signal">) {
    const parts = { ...given, signal: this.stopping.signal };
    this.alarm = new SpaceAlarm(parts);
    if (parts.config.compactionUnderPressure !== "on") return;
    const disk = new DiskSpace(parts);
    this.compaction = new PressureCompaction(parts, disk);
    void defragmentWhenDue(parts, disk);
  }

  /** Delays a command while space is being freed for it. See WriteGate. */
  roomFor(command: MemberCommand): Promise<void> | undefined {
    if (this.compaction === undefined) return undefined;
    const bytes = spaceFor(command);
    return bytes === 0 ? undefined : this.compaction.roomFor(bytes);
  }

  refused(command: MemberCommand): void {
    this.alarm.refused(spaceFor(command));
  }

  turnEnded({ storeReplaced }: Effects): void {
    if (this.stopping.signal.aborted) return;
    if (storeReplaced) this.alarm.storeReplaced();
    // `check` disarms the alarm if it can, and returns true if this member must free space first.
    const isAlarmed = this.alarm.check();
    this.compaction?.check({ isAlarmed });
  }

  stop(): void {
    this.stopping.abort();
  }
}
