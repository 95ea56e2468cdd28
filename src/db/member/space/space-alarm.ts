// The end of a NOSPACE alarm that a member raised itself. An operator's alarm stays.
//
// Problem: the store has only an alarm's type and member. It can't say who raised it, because members of earlier
// releases must compute the same store.
//
// Idea: the command in the log does say it, and each member notes that for itself. A member disarms its own alarm when
// it has room. Any member with room does so for one that was removed. A member that has missed the command, because of
// a snapshot or an upgrade, takes the alarm for a member's only if it is full itself: it would have raised it anyway.
import { type MemberId, messageOf } from "../../../base/index.ts";
import type { AlarmCommand } from "../../replica/index.ts";
import { idText } from "../ids.ts";
import { Note } from "../note.ts";
import { nextTurn, sleep } from "../sleep.ts";
import { RETRY_MS, type SpaceParts } from "./parts.ts";

/** This share of each limit must be free, so that the next few writes don't raise the alarm again. */
const SPARE_SHARE = 0.01;
/** A write of more than this share of the quota doesn't keep the alarm up. */
const REFUSED_SHARE_MAX = 0.5;
/** Before this cluster version, commands don't say who proposed them. */
const SIGNED_VERSION = 3;

type Origin = "member" | "operator";

interface AlarmNote {
  /** By the id of the member that the alarm names. */
  readonly origins: readonly (readonly [string, Origin])[];
  readonly refusedBytes: number;
}

export class SpaceAlarm {
  private readonly parts: SpaceParts;
  private readonly note: Note<AlarmNote>;
  private readonly origins: Map<string, Origin>;
  /** The largest write that this member has refused since it last had room. It must fit before the alarm ends. */
  private refusedBytes: number;
  private isDisarming = false;

  constructor(parts: SpaceParts) {
    this.parts = parts;
    this.note = new Note("space-alarm", parts.storage.notes, parts.log);
    const noted = this.note.read();
    this.origins = new Map(noted?.origins);
    this.refusedBytes = noted?.refusedBytes ?? 0;
    parts.replica.onAlarmCommand((command) => this.applied(command));
  }

  /** This member has refused a write of `bytes` for lack of space. */
  refused(bytes: number): void {
    const counted = this.counted(bytes);
    if (counted <= this.refusedBytes) return;
    this.refusedBytes = counted;
    this.save();
  }

  /** A snapshot has replaced the store, and may have skipped the end of an alarm. */
  storeReplaced(): void {
    const raised = this.raised().map(idText);
    const ended = [...this.origins.keys()].filter((id) => !raised.includes(id));
    for (const id of ended) this.origins.delete(id);
    if (ended.length > 0) this.save();
  }

  /** Call it after each turn. True: an alarm waits for room on this member. */
  check(): boolean {
    const { member, config } = this.parts;
    if ((member.replica.alarms().length === 0 && this.refusedBytes === 0) || member.isCatchingUp) return false;
    if (member.watchable.store.phase === "replaced") return false;
    const isFull = !this.hasRoom();
    const unknown = this.inCare().filter((id) => !this.origins.has(idText(id)));
    if (unknown.length > 0 && (this.refusedBytes > 0 || !this.hasRoom(this.counted(config.requestBytesMax)))) {
      for (const id of unknown) this.origins.set(idText(id), "member");
      this.save();
    }
    if (!isFull && this.refusedBytes > 0 && this.raised().length === 0) {
      this.refusedBytes = 0;
      this.save();
    }
    if (this.endable().length === 0) return false;
    if (!isFull && !this.isDisarming && member.leader !== 0n) void this.disarm();
    return isFull;
  }

  private applied({ action, alarm, by }: AlarmCommand): void {
    if (alarm.type !== "nospace") return;
    const id = idText(alarm.memberId);
    if (action === "deactivate") this.origins.delete(id);
    else if (this.parts.member.clusterVersion < SIGNED_VERSION) return;
    else if (by !== "cluster") this.origins.set(id, "operator");
    else if (!this.origins.has(id)) this.origins.set(id, "member");
    this.save();
  }

  private async disarm(): Promise<void> {
    const { member, clock, log, observer, signal } = this.parts;
    this.isDisarming = true;
    try {
      await nextTurn(clock); // `check` runs within a turn
      await member.linearize(); // a member that lags may have room, or an alarm, that the cluster no longer has
      const [memberId] = this.hasRoom() ? this.endable() : [];
      if (memberId === undefined) return;
      await member.alarms.deactivate({ memberId, type: "nospace" }, "cluster");
      log.warn({ member: idText(memberId) }, "there is room again: disarmed the NOSPACE alarm");
      observer.repaired?.("space-alarm");
    } catch (error) {
      if (!signal.aborted) log.warn({ error: messageOf(error) }, "cannot disarm the NOSPACE alarm; retrying");
      await sleep(clock, RETRY_MS, signal);
    } finally {
      this.isDisarming = false;
    }
  }

  private counted(bytes: number): number {
    return Math.min(bytes, REFUSED_SHARE_MAX * this.parts.config.quotaBytes);
  }

  private hasRoom(bytes = this.refusedBytes): boolean {
    return this.parts.member.replica.space.hasRoom(bytes, SPARE_SHARE);
  }

  /** The members that NOSPACE alarms name. */
  private raised(): readonly MemberId[] {
    return this.parts.member.replica.alarms().flatMap(({ type, memberId }) => (type === "nospace" ? [memberId] : []));
  }

  private inCare(): readonly MemberId[] {
    const { member } = this.parts;
    return this.raised().filter((id) => id === member.memberId || member.replica.wasRemoved(id));
  }

  private endable(): readonly MemberId[] {
    return this.inCare().filter((id) => this.origins.get(idText(id)) === "member");
  }

  private save(): void {
    this.note.write({ origins: [...this.origins], refusedBytes: this.refusedBytes });
  }
}
