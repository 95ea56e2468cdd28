// Readings of the state that a trace leaves out: election timers, counted votes and stored values. Reading never
// changes a run.
import type { LogIndex, Term } from "../../../raft/index.ts";
import type { SimulatedMachine } from "../machine/machine.ts";
import { electionMs } from "../settings.ts";
import type { StoreContents } from "../system.ts";
import type { World } from "../world.ts";

/** The state of one replica, valid from `at` until its next reading. */
export interface GaugeReading {
  readonly at: number;
  readonly replica: string;
  /**
   * When the election timer fires unless it is reset, virtual ms. Undefined for a leader, a non-voter, and a process
   * that is down or paused.
   */
  readonly timerDue: number | undefined;
  /** The upper bound of the randomized election timeout. */
  readonly timeoutMaxMs: number;
  /** The votes or pre-votes that the replica has received in its current campaign. */
  readonly votes: readonly string[];
  /** Undefined while the process is down. */
  readonly store: Pick<StoreContents, "values" | "keyCount"> | undefined;
  /** The writes applied since the previous reading that changed no key, such as a failed compare-and-set. */
  readonly ineffective: readonly { readonly index: LogIndex; readonly term: Term }[];
  readonly isDiskLost: boolean;
}

/** The previous reading of a machine. */
interface LastReading {
  readonly running: SimulatedMachine["running"];
  readonly contents: StoreContents | undefined;
  /** The reading's other fields, for comparison. */
  readonly summary: string;
}

export class Gauges {
  readonly #world: World;
  readonly #report: (reading: GaugeReading) => void;
  readonly #lastReadings = new Map<SimulatedMachine, LastReading>();

  constructor(world: World, report: (reading: GaugeReading) => void) {
    this.#world = world;
    this.#report = report;
  }

  /** Reports each replica that has changed. Call it between two events. */
  read(): void {
    for (const machine of this.#world.machines) this.#read(machine);
  }

  #read(machine: SimulatedMachine): void {
    const { system, journal, settings } = this.#world;
    const { id: replica, running, isDiskLost } = machine;
    const last = this.#lastReadings.get(machine);
    const before = last?.running === running ? last?.contents : undefined;
    const isApplied = running !== undefined && running.appliedIndex !== before?.appliedIndex;
    const contents = (isApplied ? system.contentsOf(machine, before) : undefined) ?? before;
    const timerDue = machine.electionDue;
    const votes = running?.node.votesGranted ?? [];
    const summary = `${timerDue}/${votes}/${isDiskLost}`;
    if (summary === last?.summary && contents === last.contents) return;
    this.#lastReadings.set(machine, { running, contents, summary });
    const store = contents && { values: contents.values, keyCount: contents.keyCount };
    const ineffective = contents === before ? [] : (contents?.ineffective ?? []);
    const timeoutMaxMs = 2 * electionMs(settings);
    this.#report({ at: journal.at, replica, timerDue, timeoutMaxMs, votes, store, ineffective, isDiskLost });
  }
}
