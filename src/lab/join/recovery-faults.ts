// Injects a few crashes and partitions while an operator recovers a lost cluster (disaster-recovery.ts). Most of them
// follow a file operation, because a member that is forced or joins has no other visible steps.
import type { Prng } from "../../base/index.ts";
import type { JoinMachine } from "./machine.ts";
import type { JoinStage } from "./stage.ts";

const FAULTS_MAX = 4;
const FILE_FAULT_CHANCES = [0.03, 0.2];
/** The maximum delays after a file operation. They reach into the changes of the log, and into the first election. */
const DELAYS_MS_MAX = [20, 600, 3000];
const OUTAGE_MS_MAX = 1500;

export class RecoveryFaults {
  readonly #stage: JoinStage;
  readonly #random: Prng;
  #faultsLeft = 0;
  #isActive = false;

  constructor(stage: JoinStage, random: Prng) {
    this.#stage = stage;
    this.#random = random;
  }

  begin(): void {
    const random = this.#random;
    const chance = random.pick(FILE_FAULT_CHANCES);
    this.#isActive = true;
    this.#faultsLeft = random.integer({ from: 0, to: FAULTS_MAX });
    this.#stage.onStep = (machine) => {
      if (this.#faultsLeft === 0 || !random.chance(chance)) return;
      this.#faultsLeft--;
      if (random.chance(0.4)) return this.#crash(machine);
      this.#stage.timeline.queue.after(random.float() * random.pick(DELAYS_MS_MAX), () => {
        const victim = random.chance(0.7) ? machine : random.pick(this.#stage.machines);
        if (!this.#isActive) return;
        if (random.chance(0.8)) this.#crash(victim);
        else this.#isolate(victim);
      });
    };
  }

  /** Injects no further faults. The current ones end within a short time. */
  end(): void {
    this.#isActive = false;
    this.#faultsLeft = 0;
  }

  #crash(machine: JoinMachine): void {
    if (machine.server !== undefined) this.#endSoon(machine.crash("crash during a recovery", this.#random));
  }

  #isolate({ name }: JoinMachine): void {
    this.#stage.annotate(`${name} is cut off during a recovery`);
    this.#endSoon(this.#stage.network.cut((from, to) => from === name || to === name));
  }

  #endSoon(end: () => void): void {
    this.#stage.counts["recoveries: faults"]++;
    this.#stage.timeline.queue.after(this.#random.float() * OUTAGE_MS_MAX, end);
  }
}
