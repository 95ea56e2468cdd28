// The volatile state of a replica in the simulated system `core`, which runs Raft without the database.

import type { Ready, Term } from "../../../raft/index.ts";
import type { Process, SimulatedMachine } from "../machine/machine.ts";
import type { KeyValueStore } from "./key-value-store.ts";

export interface CoreProcess extends Process {
  readonly pendingReadys: PendingReady[];
  /** A disk write is in progress. */
  writing: boolean;
  store: KeyValueStore;
  appliedTerm: Term;
  isReadyScheduled: boolean;
  compactionWanted: boolean;
}

/** A Ready in progress. */
export interface PendingReady {
  readonly ready: Ready;
  stage: "handed" | "persisted" | "sent";
}

/** The machine on which a core replica runs. */
export type CoreMachine = SimulatedMachine<CoreProcess>;
