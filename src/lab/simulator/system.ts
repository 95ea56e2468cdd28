// What runs on the machines of a world. There are two: the bare core, and the whole database.
import type { Prng } from "../../base/index.ts";
import type { Entry, LogIndex, Term } from "../../raft/index.ts";
import type { TraceEntry } from "../trace/index.ts";
import type { ClientHistory } from "./clients/history.ts";
import type { Action, UntimedAction } from "./faults/decisions.ts";
import type { MachineIdentity, SimulatedMachine } from "./machine/machine.ts";
import type { Rates } from "./settings.ts";

/** All that a world does not know of what runs on its machines. */
export interface System {
  /** Whom somebody has asked to add, to promote or to remove; that may still happen, and a learner may get its vote. */
  readonly changing?: { readonly joining: ReadonlySet<string>; readonly leaving: ReadonlySet<string> };
  /** A machine that has never run. */
  machineAt(place: MachineIdentity): SimulatedMachine;
  /** The machines have been started for the first time. */
  begin?(): void;
  /** Some leader has committed an entry, the first to do so. */
  committed(entry: Entry): void;
  /** Compares machines with each other and with what should be: too much work for every event. Throws RuleBroken. */
  sweep(): void;
  /** A command of the log, for traces. */
  commandText(command: Uint8Array): Pick<TraceEntry, "text" | "key" | "operation">;
  /** What a running machine stores; `before` is the previous answer for the same process. Undefined: it can't be read now. */
  contentsOf(machine: SimulatedMachine, before: StoreContents | undefined): StoreContents | undefined;
  /** Does what only this system knows; passes over everything else. */
  perform?(action: Action): void;
  /** What befalls this system at random times, in place of or besides what befalls any. */
  chaos?(ports: ChaosPorts): SystemFaults;
  /** After the liveness phase: brings everything to its end, and judges it. Throws RuleBroken. */
  end?(world: QuiescingWorld, history: ClientHistory): void;
}

/** A reading holds at most this many keys. */
export const VALUES_MAX = 8;

/** A state machine after an entry. */
export interface StoreContents {
  readonly appliedIndex: LogIndex;
  /** Only the database has revisions. */
  readonly revision?: number;
  /** The first keys in order, with their values. */
  readonly values: readonly (readonly [key: string, value: string])[];
  readonly keyCount: number;
  /** The writes that were applied since the previous contents, and changed no key. */
  readonly ineffective: readonly { readonly index: LogIndex; readonly term: Term }[];
}

export interface SystemFaults {
  /** By the rate that says how often each is done. */
  readonly atRates: Readonly<Partial<Record<keyof Rates, () => void>>>;
  /** Asks a leader that the others have taken for dead about something that its successor may have done. */
  readonly askReplaced?: (leader: SimulatedMachine) => void;
}

/** What a system's own deeds are done with. */
export interface ChaosPorts {
  readonly prng: Prng;
  readonly do: (untimed: UntimedAction) => void;
  /** Does something later, unless the safety phase is over by then. */
  readonly after: (ms: number, act: () => void) => void;
  readonly leader: () => SimulatedMachine | undefined;
}

/** The world at its end. */
export interface QuiescingWorld {
  readonly leader: SimulatedMachine | undefined;
  /** Nobody stays out any longer, and no link is cut. */
  restoreAll(): void;
  /** Lets `duration` virtual ms pass, or less if `done` holds before; returns whether it did. */
  run(duration: number, done?: () => boolean): boolean;
}
