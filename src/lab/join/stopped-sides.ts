// Checks that the two sides of a split never both stay stopped: a member that yields to another cluster resumes if that
// cluster cannot serve either.
//
// A member that began again by accident is exempt. It yields even to a single old peer, because it lacks that peer's
// data.
import { readIdentity } from "../../server/start/index.ts";
import { DATA_LAYOUT } from "../engine/index.ts";
import { RuleBroken } from "../simulator/index.ts";
import type { JoinMachine, MachineContext } from "./machine.ts";

/** Covers the time for which a conflict outlasts its last claim, and the wait for a successor without a leader. */
const RESUME_MS = 20_000;

/** The parts of JoinStage that the checker uses. */
interface Stage extends Pick<MachineContext, "timeline" | "machines"> {
  readonly nowMs: number;
}

export class StoppedSides {
  readonly #stage: Stage;
  /** For each machine, the last time at which it did not yield, or some side was able to serve. */
  readonly #fineAtMs = new Map<JoinMachine, number>();

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /** Call this periodically. */
  check(): void {
    const { machines, nowMs, timeline } = this.#stage;
    for (const machine of machines) {
      const yields = machine.isSuperseded || (isStopped(machine) && wasRecovered(machine));
      if (!yields || machines.some((other) => canServe(other, machines))) this.#fineAtMs.set(machine, nowMs);
      if (nowMs - (this.#fineAtMs.get(machine) ?? nowMs) > RESUME_MS) {
        const detail = `${machine.name} keeps yielding to a cluster that cannot serve`;
        timeline.fail(new RuleBroken("liveness", "two clusters never both stay stopped", detail));
      }
    }
  }
}

function isStopped({ server }: JoinMachine): boolean {
  return server?.member?.replicated.availability.outage?.cause === "split";
}

function wasRecovered({ directory }: JoinMachine): boolean {
  if (!directory.isForeign) return false;
  const { backup, epoch } = readIdentity(DATA_LAYOUT.identity, directory.files) ?? {};
  return (backup ?? epoch) !== undefined;
}

/** Whether a majority of the machine's voters runs in its cluster, without those that are known to be rolled back. */
function canServe(machine: JoinMachine, machines: readonly JoinMachine[]): boolean {
  const voters = machine.server?.member?.replicated.replica.voters() ?? [];
  const able = machines.filter((other) => {
    const { server, directory } = other;
    const isVoter = voters.some((id) => id === server?.member?.replicated.memberId);
    const isSameSide = directory.isForeign === machine.directory.isForeign;
    return isVoter && isSameSide && !isStopped(other) && directory.identity?.detectedRollback === undefined;
  });
  return able.length > voters.length / 2;
}
