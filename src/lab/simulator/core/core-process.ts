// What a crash takes from a replica of the bare core.

import type { Ready, Term } from "../../../raft/index.ts";
import type { Machine, Process } from "../machine/machine.ts";
import type { KeyValueStore } from "./key-value-store.ts";

export interface CoreProcess extends Process {
  readonly underway: Underway[];
  /** Something is being written. */
  writing: boolean;
  store: KeyValueStore;
  appliedTerm: Term;
  handOutPlanned: boolean;
  compactionWanted: boolean;
}

/** A Ready that is being done. */
export interface Underway {
  readonly ready: Ready;
  stage: "handed" | "persisted" | "sent";
}

/** The machine that it runs on. */
export type CoreMachine = Machine<CoreProcess>;
