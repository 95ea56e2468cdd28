// Quotas and disks that fill up among the other faults, and later have room again. No operator disarms an alarm or
// restarts a member, so the usual recovery shows that service returns by itself.
import { encodeText, type Prng } from "../../base/index.ts";
import type { ReplicatedMember } from "../../db/member/index.ts";
import type { MemberCommand } from "../../db/replica/index.ts";
import { RuleBroken } from "../simulator/index.ts";
import type { JoinMachine } from "./machine.ts";
import type { JoinStage } from "./stage.ts";

/** The shares of the runs with `auto`. A run may have both. */
const [QUOTA_SHARE, DISK_SHARE] = [1 / 5, 1 / 6];
const FAULT_MS_MAX = 6000;
/** The other writes of the longest run take a third of it. */
const QUOTA_BYTES = 256 * 1024;
const BALLAST = { from: encodeText("ballast"), to: encodeText("ballasu"), value: new Uint8Array(QUOTA_BYTES / 8) };
const REQUEST_EVERY_MS = 60;

/** Call it before the first start. The faults end with the phase of faults. */
export function scheduleScarceSpace(stage: JoinStage): void {
  if (stage.plan.isAuto) new ScarceSpace(stage).schedule();
}

class ScarceSpace {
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
      const { fromMs, toMs } = this.#drawSpan();
      this.#stage.timeline.queue.at(fromMs, () => this.#fillDisks(toMs));
    }
  }

  /**
   * A program writes large values for a while: under new keys, or over one key. Later it deletes them, and compacts
   * unless the members do.
   */
  #fillQuota(): void {
    const { machines, timeline } = this.#stage;
    const isUnderPressure = this.#random.chance(0.6);
    const isLive = this.#random.chance(0.6);
    for (const machine of machines)
      machine.settings = { quotaBytes: QUOTA_BYTES, compactionUnderPressure: isUnderPressure ? "on" : "off" };
    const { fromMs, toMs } = this.#drawSpan();
    let puts = 0;
    const next = (): void => {
      timeline.queue.after(REQUEST_EVERY_MS, next);
      const machine = this.#random.pick(machines);
      const served = machine.member?.served;
      if (served === undefined || served.isCatchingUp || served.leader === 0n) return;
      this.#observe(machine, served, { mustFit: isUnderPressure && !isLive });
      const key = encodeText(`ballast${isLive ? ++puts : ""}`);
      const put = { type: "put", request: { key, value: BALLAST.value } } as const;
      const command = this.#stage.nowMs < toMs ? put : cleanUp(served, { compacts: !isUnderPressure });
      // It may fail, or its outcome may be unknown. The program looks again.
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
    // CORRUPT refuses compactions, too. The alarm that follows must still end by itself.
    if (mustFit && counts["incidents: a CORRUPT alarm"] === 0)
      throw new RuleBroken(
        "liveness",
        "history never fills the quota",
        `${name} has NOSPACE, although the live keys fit`,
      );
  }

  /** One disk, or the one that all machines share. A running member exits at its next write, which comes at once. */
  #fillDisks(untilMs: number): void {
    const { machines, timeline, counts } = this.#stage;
    for (const machine of this.#random.chance(0.3) ? machines : [this.#random.pick(machines)]) {
      const { files } = machine.directory;
      counts["disks that are full"]++;
      this.#stage.annotate(`the disk of ${machine.name} is full`);
      files.isFull = true;
      machine.reboot("full disk", this.#random);
      timeline.queue.at(untilMs, () => {
        this.#stage.annotate(`the disk of ${machine.name} has room`);
        files.isFull = false;
      });
    }
  }

  /** Rather late, when there is a cluster. */
  #drawSpan(): { readonly fromMs: number; readonly toMs: number } {
    const { faultsMs } = this.#stage.plan;
    const fromMs = faultsMs * (0.2 + 0.7 * this.#random.float());
    return { fromMs, toMs: Math.min(faultsMs, fromMs + this.#random.float() * FAULT_MS_MAX) };
  }
}

/** The program's next step, by what this member has applied. */
function cleanUp(
  { watchable: { store } }: ReplicatedMember,
  { compacts }: { compacts: boolean },
): MemberCommand | undefined {
  const request = { key: BALLAST.from, rangeEnd: BALLAST.to };
  if (store.countKeys(request) > 0) return { type: "delete-range", request };
  return compacts && store.sizeBytes > QUOTA_BYTES / 2 ? { type: "compact", revision: store.revision } : undefined;
}
