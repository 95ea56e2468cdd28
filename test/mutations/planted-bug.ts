// Types for injected bugs: source patches that are applied only while a test runs, and that should cause a violation.
import type { AnySystemName } from "../../src/lab/simulator/index.ts";

/** A replacement in one file. The text to find must occur exactly once. */
export interface Patch {
  /** Relative to the project's root. */
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

/** The global variable that selects one of several bugs that are injected together (switched-patches.ts). */
export const SWITCH = "keelsonPlantedBug";

/** S: breaks safety; L: breaks liveness; D: breaks durability. */
export type Kind = "S" | "L" | "D";

/** The simulated system in which a bug runs, as in `keelson simulate --system`. */
export type System = AnySystemName;

/** A set of patches, and the system that exercises them. */
export interface Mutation {
  readonly patches: readonly Patch[];
  /** "core" if left out. */
  readonly system?: System;
}

/** A bug that a real system had, or a plausible one. */
export interface PlantedBug extends Mutation {
  readonly name: string;
  /**
   * Numbers up to 100 are bugs that real systems had. The rest are invented: from 101 in the Raft core, from 200 in
   * database members, from 300 in the API and the client, from 500 in joining, and from 600 in the transport and
   * startup. Variants share a number.
   */
  readonly number: number;
  /** What the bug does, in one sentence. */
  readonly does: string;
  readonly kind: Kind;
  /** Random seeds must find the bug within this many runs. A new bug takes the ceiling of a similar one. */
  readonly ceiling: number;
  /** A seed that is known to find the bug. The sim tier tries it first, and searches if it no longer does. */
  readonly seed?: number;
  /** Seeds rarely find the bug, so the sim tier only replays test/lab/simulator/replay/NAME.scenario against it. */
  readonly needsScenario?: true;
}

/** A harmless change, for which no oracle may report a violation. */
export interface Control extends Mutation {
  readonly name: string;
  readonly does: string;
}

/** Whether a bug is in the held-out third (1, 4, 7, ...), which is used for evaluation but not for tuning. */
export function isHeldBack({ number }: PlantedBug): boolean {
  return number % 3 === 1;
}
