// Builds the working tree or a release, runs rows on the build, and caches the results of releases.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, globSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import path from "node:path";
import { ROOT } from "../../support/repository.ts";
import { RunningProgram } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { buildRelease, buildToday } from "../programs.ts";
import { RELEASES, type Release, skipWithout } from "../releases.ts";
import type { Build } from "./comparison.ts";
import type { Row, RowRequest, RowResults } from "./row.ts";

const CACHE = path.join(ROOT, "runs", "compare-releases");
export const ROW_TIMEOUT_MS = 30 * 60_000;

/** Finds a release by its commit or its version. Throws if there is none, or if the git history lacks it. */
export function findRelease(name: string): Release {
  for (const release of RELEASES.toReversed()) {
    const missing = skipWithout(release);
    if (missing !== false) throw new Error(missing);
    const manifest = execFileSync("git", ["show", `${release}:package.json`], { cwd: ROOT, encoding: "utf8" });
    if (name.startsWith(release) || name === JSON.parse(manifest).version) return release;
  }
  throw new Error(`${name} is not a release; give the version or the commit of one of ${RELEASES.join(", ")}`);
}

export async function workingTreeBuild(): Promise<Build> {
  return { ...packageBuild((await buildToday()).directory), name: "working tree" };
}

/** Builds a release. Repetitions in real time are never cached, because they are the control for durations. */
export async function releaseBuild(release: Release, { readsCache }: { readonly readsCache: boolean }): Promise<Build> {
  const build = packageBuild((await buildRelease(release)).directory);
  return {
    ...build,
    async run(row, operations, round) {
      if (round > 0 && !row.isSimulated) return await build.run(row, operations, round);
      const file = path.join(CACHE, release, `${cacheKey(row, operations, round)}.json`);
      if (readsCache && existsSync(file)) return JSON.parse(readFileSync(file, "utf8"));
      const results = await build.run(row, operations, round);
      if (Object.values(results).every((result) => "outcomes" in result)) {
        mkdirSync(path.dirname(file), { recursive: true });
        writeFileSync(`${file}.${process.pid}`, JSON.stringify(results));
        renameSync(`${file}.${process.pid}`, file);
      }
      return results;
    },
  };
}

/** Identifies a run, including the code of its table and the versions of Node and the dependencies. */
function cacheKey(row: Row, operations: readonly string[], round: number): string {
  const [table] = row.name.split("/");
  const inputs = [
    `test/releases/compare/{${table}/*,outcome.ts}`,
    "test/support/{cluster/*,private-volume.ts}",
    "package-lock.json",
  ];
  const hash = createHash("sha256").update([process.version, round, row.name, ...operations].join());
  for (const file of globSync(inputs, { cwd: ROOT }).sort()) hash.update(readFileSync(path.join(ROOT, file)));
  return hash.digest("hex");
}

/** The package that has been built in `directory`. */
export function packageBuild(directory: string): Build {
  const { version } = JSON.parse(readFileSync(path.join(directory, "package.json"), "utf8"));
  return { name: version, version, run: (row, operations, round) => runRow(row, { directory, operations, round }) };
}

/** Runs a row in its own process, because `keelson/testing` replaces global functions, and a build may crash. */
async function runRow(row: Row, request: RowRequest): Promise<RowResults> {
  const file = path.join(temporaryDirectory(), "results.json");
  const words = [path.join(import.meta.dirname, "row-process.ts"), row.name, JSON.stringify(request), file];
  const env = {
    PATH: [path.dirname(process.execPath), process.env["PATH"]].join(path.delimiter),
    HOME: request.directory, // for the compile cache
    TMPDIR: process.env["TMPDIR"],
  };
  const program = new RunningProgram(process.execPath, words, { env, inheritsEnv: false });
  const timers = [
    setTimeout(() => program.kill("SIGTERM"), ROW_TIMEOUT_MS),
    setTimeout(() => program.kill("SIGKILL"), ROW_TIMEOUT_MS + 10_000),
  ];
  const status = await program.ended();
  for (const timer of timers) clearTimeout(timer);
  if (status === 0) return JSON.parse(readFileSync(file, "utf8"));
  const notRun = `the row's process failed or timed out: ${program.stderr.slice(-2000)}`;
  return Object.fromEntries(request.operations.map((operation) => [operation, { notRun }]));
}
