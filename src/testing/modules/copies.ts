// Warns about modules that both the test and its apps load. Each app has its own copy, whose changes the test cannot
// see. An assertion on such a module's variables can therefore pass despite a bug, or fail without one.
import path from "node:path";
import { messageOf } from "../../base/index.ts";
import { warnOnce } from "../../client/internal/index.ts";
import { packageOf } from "../frames.ts";
import { loadedFiles } from "./loaded-files.ts";
import type { ModuleFiles } from "./module-files.ts";
import { realProcess } from "./node-module.ts";

const LISTED_MAX = 3;

const { nextTick } = realProcess;

/** Warns once per process for each set of such modules. */
export async function warnOfCopies(files: ModuleFiles): Promise<void> {
  const note = noteOnCopies(files);
  if (note === undefined) return;
  warnOnce(`keelson/testing: ${note}`, () => "");
  // Node prints the warning on the next tick, and the test may exit immediately.
  await new Promise((resolve) => nextTick(resolve));
}

/** Returns `report`, with a line on such modules if there are any. */
export function withCopiesNote(report: Error, files: ModuleFiles): Error {
  const note = noteOnCopies(files);
  return note === undefined ? report : new Error(`${report.message}\nnote: ${note}`, { cause: report.cause });
}

function noteOnCopies(files: ModuleFiles): string | undefined {
  const names = alsoLoadedByTest(files).map((file) => path.relative("", file));
  if (names.length === 0) return undefined;
  const more = names.length > LISTED_MAX ? ` and ${names.length - LISTED_MAX} more` : "";
  return (
    `the test has loaded ${names.slice(0, LISTED_MAX).join(", ")}${more}, but each app loads its own copy, ` +
    "with separate variables and classes. If the test relies on them, observe the app through sim.service() or " +
    "sim.client() instead"
  );
}

/** Packages don't count: the test runner and its loaders have loaded many that the test doesn't use. */
function alsoLoadedByTest({ copied }: ModuleFiles): string[] {
  const projectFiles = copied.filter((file) => packageOf(file) === undefined);
  if (projectFiles.length === 0) return [];
  try {
    const loaded = loadedFiles();
    return projectFiles.filter((file) => loaded.has(file));
  } catch (error) {
    warnOnce(
      "keelson/testing: cannot check whether apps copy a module that the test has loaded",
      () => `: ${messageOf(error)}`,
    );
    return [];
  }
}
