// The interface between the simulator and the system under test, which is either the Raft core or the whole database.
import type { Prng } from "../../base/index.ts";
import type { Entry, LogIndex, Term } from "../../raft/index.ts";
import type { TraceEntry } from "../trace/index.ts";
import type { ClientHistory } from "./clients/history.ts";
import type { Action, UntimedAction } from "./faults/decisions.ts";
import type { Reject } from "./faults/rejection.ts";
import type { MachineIdentity, SimulatedMachine } from "./machine/machine.ts";
import type { Rates } from "./settings.ts";

/** The parts of a run that depend on the system under test. */
export interface System {
  /** Nodes whose addition, promotion or removal was requested. Each change may still take effect. */
  readonly changing?: { readonly joining: ReadonlySet<string>; readonly leaving: ReadonlySet<string> };
  /** Creates a machine without starting it. */
  createMachine(identity: MachineIdentity): SimulatedMachine;
  /** Called after the machines' first start. */
  begin?(): void;
  /** Called when an entry is committed for the first time. */
  committed(entry: Entry): void;
  /** Runs the checks that are too expensive for every event. Throws RuleBroken. */
  sweep(): void;
  /** Describes a log command for the trace. */
  commandText(command: Uint8Array): Pick<TraceEntry, "text" | "key" | "operation">;
  /**
   * The contents of a running machine's store; undefined if it can't be read now. `before` is the previous result for
   * the same process.
   */
  contentsOf(machine: SimulatedMachine, before: StoreContents | undefined): StoreContents | undefined;
  /** Performs the actions that are specific to this system, and ignores all others. */
  perform?(action: Action, reject: Reject): void;
  /** This system's own random actions. They extend or override the common ones. */
  chaos?(ports: ChaosPorts): SystemFaults;
  /** After the liveness phase: quiesces the system and runs its final checks. Throws RuleBroken. */
  end?(world: QuiescingWorld, history: ClientHistory): void;
}

/** The maximum number of keys in `StoreContents.values`. */
export const VALUES_MAX = 8;

/** A summary of a state machine's contents at an applied index. */
export interface StoreContents {
  readonly appliedIndex: LogIndex;
  /** Only the database has revisions. */
  readonly revision?: number;
  /** The first keys in order, with their values. */
  readonly values: readonly (readonly [key: string, value: string])[];
  readonly keyCount: number;
  /** The writes applied since the previous summary that changed no key. */
  readonly ineffective: readonly { readonly index: LogIndex; readonly term: Term }[];
}

export interface SystemFaults {
  /** The actions, by the name of their rate. */
  readonly actionsByRate: Readonly<Partial<Record<keyof Rates, () => void>>>;
  /** Sends a request to a leader that was wrongly reported dead, about a change that its successor may have made. */
  readonly askReplaced?: (leader: SimulatedMachine) => void;
  /** Sends a request about a recent lease to a member. */
  readonly askAboutLease?: (member: SimulatedMachine) => void;
}

/** The means by which a system performs its own random actions. */
export interface ChaosPorts {
  readonly prng: Prng;
  readonly perform: (untimed: UntimedAction) => void;
  /** Schedules an action. It is skipped if the safety phase has ended by then. */
  readonly after: (ms: number, act: () => void) => void;
  readonly leader: () => SimulatedMachine | undefined;
}

/** The part of the simulation that the final checks use. */
export interface QuiescingWorld {
  readonly leader: SimulatedMachine | undefined;
  /** Cuts exactly these links, such as "n1>n2". */
  partition(cut: readonly string[]): void;
  /** Restarts all nodes that stayed faulty, and heals all links. */
  restoreAll(): void;
  /** Runs for `duration` virtual ms, or until `done` holds. Returns whether it held. */
  run(duration: number, done?: () => boolean): boolean;
}
