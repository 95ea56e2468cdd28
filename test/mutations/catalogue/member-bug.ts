// A helper for defining injected bugs that run in the simulator's `members` system.
import type { PlantedBug } from "../planted-bug.ts";

/** Creates a bug. Each change consists of a file under src/, the text to find, and its replacement. */
export function memberBug(
  bug: Pick<PlantedBug, "name" | "number" | "does" | "kind" | "ceiling" | "seed" | "needsScenario">,
  ...changes: readonly (readonly [string, string, string])[]
): PlantedBug {
  const patches = changes.map(([file, find, replace]) => ({ file: `src/${file}`, find, replace }));
  return { ...bug, system: "members", patches };
}
