// Fills the storage quota or the disks during the fault phase, and later frees the space. No operator disarms an alarm
// or restarts a member, so the normal recovery check proves that service resumes automatically.
import { encodeText, type Prng } from "../../base/index.ts";
import type { ReplicatedMember } from "../../db/member/index.ts";
import type { MemberCommand } from "../../db/replica/index.ts";
import { RuleBroken } from "../simulator/index.ts";
import type { JoinMachine } from "./machine.ts";
import type { JoinStage } from "./stage.ts";

/** The fractions of `auto` runs with a full quota and with full disks. A run may have both. */
const [QUOTA_SHARE, DISK_SHARE] = [1 / 5, 1 / 6];
const FAULT_MS_MAX = 6000;
/** The regular writes of the longest run use a third of this quota. */
const QUOTA_BYTES = 256 * 1024;
const BALLAST = { from: encodeText("ballast"), to: encodeText("ballasu"), value: new Uint8Array(QUOTA_BYTES / 8) };
const REQUEST_EVERY_MS = 60;

/** Schedules the faults, which end with the fault phase. Must be called before any server starts. */
export function scheduleSpaceFaults(stage: JoinStage): void {
  if (stage.plan.isAuto) new SpaceFaults(stage).schedule();
}

class SpaceFaults {
  readonly #stage: JoinStage;
  readonly #random: Prng;

  constructor(stage: JoinStage) {
    this.#stage = stage;
    this.#random = stage.timeline.random("space");
  }

  schedule(): void {
    if (this.#random.chance(QUOTA_SHARE)) this.#fillQuota();
    if (!this.#random.chance(DISK_SHARE)) return;
    for (let left = this.#random.integer({ from: 1, to: 2 }); left > 0; left--) {
      const { fromMs, toMs } = this.#randomSpan();
      this.#stage.timeline.queue.at(fromMs, () => this.#fillDisks(toMs));
    }
  }

  /**
   * Simulates an application that writes large values for a while, either to new keys or to a single key. It then
   * deletes them, and compacts the history unless automatic compaction is enabled.
   */
  #fillQuota(): void {
    const { machines, timeline } = this.#stage;
    const compactsUnderPressure = this.#random.chance(0.6);
    const usesNewKeys = this.#random.chance(0.6);
    for (const machine of machines)
      machine.settings = { quotaBytes: QUOTA_BYTES, compactionUnderPressure: compactsUnderPressure ? "on" : "off" };
    const { fromMs, toMs } = this.#randomSpan();
    let puts = 0;
    const next = (): void => {
      timeline.queue.after(REQUEST_EVERY_MS, next);
      const machine = this.#random.pick(machines);
      const served = machine.member?.replicated;
      if (served === undefined || served.isCatchingUp || served.leader === 0n) return;
      this.#observe(machine, served, { mustFit: compactsUnderPressure && !usesNewKeys });
      const key = encodeText(`ballast${usesNewKeys ? ++puts : ""}`);
      const put = { type: "put", request: { key, value: BALLAST.value } } as const;
      const command = this.#stage.nowMs < toMs ? put : nextCleanupCommand(served, { compacts: !compactsUnderPressure });
      // Errors are ignored, because the next iteration checks the state again.
      if (command !== undefined)
        machine.server?.incarnation.deliver(() => void served.execute(command).catch(() => undefined));
    };
    timeline.queue.at(fromMs, next);
  }

  #observe({ name }: JoinMachine, { alarms, watchable }: ReplicatedMember, { mustFit }: { mustFit: boolean }): void {
    const { counts } = this.#stage;
    if (watchable.store.compactRevision > 0) counts["runs with a compaction"] = 1;
    if (!alarms.list().some(({ type }) => type === "nospace")) return;
    counts["runs with a full quota"] = 1;
    // A CORRUPT alarm also blocks compaction. The resulting NOSPACE alarm is allowed, but must clear automatically.
    if (mustFit && counts["incidents: a CORRUPT alarm"] === 0)
      throw new RuleBroken(
        "liveness",
        "history never fills the quota",
        `${name} has NOSPACE, although the live keys fit`,
      );
  }

  /** Fills one disk or all disks. Members are restarted immediately, since their next write would make them exit. */
  #fillDisks(untilMs: number): void {
    const { machines, timeline, counts } = this.#stage;
    for (const machine of this.#random.chance(0.3) ? machines : [this.#random.pick(machines)]) {
      const { files } = machine.directory;
      counts["disks that are full"]++;
      this.#stage.annotate(`the disk of ${machine.name} is full`);
      files.isFull = true;
      machine.reboot("full disk", this.#random);
      timeline.queue.at(untilMs, () => {
        this.#stage.annotate(`the disk of ${machine.name} has free space again`);
        files.isFull = false;
      });
    }
  }

  /** Picks a random time span, late enough that a cluster has probably formed. */
  #randomSpan(): { readonly fromMs: number; readonly toMs: number } {
    const { faultsMs } = this.#stage.plan;
    const fromMs = faultsMs * (0.2 + 0.7 * this.#random.float());
    return { fromMs, toMs: Math.min(faultsMs, fromMs + this.#random.float() * FAULT_MS_MAX) };
  }
}

/** Returns the next command that frees space, based on this member's store. */
function nextCleanupCommand(
  { watchable: { store } }: ReplicatedMember,
  { compacts }: { compacts: boolean },
): MemberCommand | undefined {
  const request = { key: BALLAST.from, rangeEnd: BALLAST.to };
  if (store.countKeys(request) > 0) return { type: "delete-range", request };
  return compacts && store.sizeBytes > QUOTA_BYTES / 2 ? { type: "compact", revision: store.revision } : undefined;
}
