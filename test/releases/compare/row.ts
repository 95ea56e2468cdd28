// A row of a table is one combination of conditions. It has a cell for each operation, named ROW/OPERATION.
import path from "node:path";
import type { CellResult, Tolerance } from "./outcome.ts";

/** The result of each operation. */
export type RowResults = Record<string, CellResult>;

export interface RowRequest {
  /** The directory of the built package. */
  readonly directory: string;
  readonly operations: readonly string[];
  /** 0 for the first run, and higher for repetitions. In virtual time, each round has its own seeds. */
  readonly round: number;
}

export interface Row {
  /** Such as "members/server/low-disk". */
  readonly name: string;
  /** The operations that apply to these conditions. */
  readonly operations: readonly string[];
  /** The other operations. */
  readonly inapplicable: readonly string[];
  /** Whether the row runs in virtual time. It is then deterministic, provided that all its operations run together. */
  readonly isSimulated: boolean;
  readonly tolerance: Tolerance;
  run(request: RowRequest): Promise<RowResults>;
}

/** The phases of an operation: it prepares without any condition, calls `start`, and then does the measured work. */
export interface Phases {
  /** Resolves when the row's conditions are in effect. An error before that means that the cell could not run. */
  start(): Promise<void>;
  /** Adds a check that runs after the conditions have ended, even if the operation has failed. It is not timed. */
  afterwards(check: () => unknown): void;
}

/** Divides the names of operations into those that apply to a row, and those that don't. */
export function divide<Operation>(
  all: Readonly<Record<string, Operation>>,
  applies: (operation: Operation, name: string) => boolean,
): Pick<Row, "operations" | "inapplicable"> {
  const operations = Object.entries(all).flatMap(([name, operation]) => (applies(operation, name) ? name : []));
  return { operations, inapplicable: Object.keys(all).filter((name) => !operations.includes(name)) };
}

/** Whether a glob pattern matches consecutive parts of a cell's name, as "low-disk" and "server/low-*" do. */
export function matches(cell: string, pattern: string): boolean {
  return path.matchesGlob(cell, `**/${pattern}`) || path.matchesGlob(cell, `**/${pattern}/**`);
}
