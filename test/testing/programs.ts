// The programs in programs/, for their test and for find-bugs.ts.
import { readdirSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import type { Simulation } from "../../src/testing/index.ts";
import { ModuleFiles } from "../../src/testing/modules/module-files.ts";
import { runWithFallbacks } from "../../src/testing/seed-run.ts";

interface Program {
  readonly name: string;
  scenario(sim: Simulation, isFixed: boolean): Promise<void>;
}

/** Some bugs show in only one seed of ten. A search ends at the first, so this limit costs nothing while tests pass. */
export const SEEDS_MAX = 200;

const FOLDER = path.join(import.meta.dirname, "programs");

export const PROGRAMS: readonly Program[] = await Promise.all(
  readdirSync(FOLDER)
    .filter((file) => file !== "common.ts")
    .map(async (file) => ({
      name: path.parse(file).name,
      ...(await import(pathToFileURL(path.join(FOLDER, file)).href)),
    })),
);

/** The seeds in which `simulate` would report a program's bug, without the shrinking. Throws at any other failure. */
export async function* failingSeeds({ name, scenario }: Program, seeds: number): AsyncGenerator<number> {
  const test = { body: (sim: Simulation) => scenario(sim, false), limitMs: undefined, files: new ModuleFiles() };
  for (let seed = 1; seed <= seeds; seed++) {
    const { failure } = await runWithFallbacks(test, { seed }, {});
    if (failure === undefined) continue;
    if (!String(failure.error).includes("BUG:")) throw new Error(`${name}, seed ${seed}`, { cause: failure.error });
    yield seed;
  }
}
