// Planted bugs: patches of the source that exist only while a test runs, with the violations that they should cause.
import type { AnySystemName } from "../../src/lab/simulator/index.ts";

/** A replacement in one file. The text to find must occur exactly once. */
export interface Patch {
  /** Relative to the project's root. */
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

/** The global variable that selects one of several bugs that are planted together (switched-patches.ts). */
export const SWITCH = "keelsonPlantedBug";

/** S: breaks safety; L: breaks liveness; D: breaks durability. */
export type Kind = "S" | "L" | "D";

/** The system whose seeds hunt a bug, as in `keelson simulate --system`. */
export type System = AnySystemName;

/** A set of patches, and the system that exercises them. */
export interface Mutation {
  readonly patches: readonly Patch[];
  /** "core" if left out. */
  readonly system?: System;
}

/** A historical or plausible mistake. */
export interface PlantedBug extends Mutation {
  readonly name: string;
  /**
   * Up to 100: bugs that real systems had. From 101: invented bugs, from 200 in whole members, from 300 in the API and
   * the client, from 500 in joining, and from 600 in the transport and the start. Variants share a number.
   */
  readonly number: number;
  /** What the bug does, in one sentence. */
  readonly does: string;
  readonly kind: Kind;
  /** Random seeds must find the bug within this many runs. A new bug takes the ceiling of a similar one. */
  readonly ceiling: number;
}

/** A harmless change, for which no oracle may report a violation. */
export interface Control extends Mutation {
  readonly name: string;
  readonly does: string;
}

/**
 * The third of the list to leave out while tuning faults and oracles, and to run at the end: 1, 4, 7, ... and 103, 106,
 * ...
 */
export function isHeldBack({ number }: PlantedBug): boolean {
  return number % 3 === 1;
}
