// The workloads by name. Each runs in its own process, so that a native crash or a hang is reported with its seed.
import { rmSync } from "node:fs";
import { enableCompileCache } from "node:module";
import path from "node:path";
import { runProgram } from "../../../support/run-program.ts";
import { temporaryDirectory } from "../../../support/temporary-directory.ts";
import { compactionDuringBackup, steadyCompaction } from "./compaction-workloads.ts";
import { mixedWorkload } from "./mixed-workload.ts";
import type { Totals } from "./totals.ts";
import type { Trial } from "./trial.ts";

const PROGRAM = path.join(import.meta.dirname, "workload-program.ts");

interface Workload {
  readonly run: (trial: Trial) => Promise<void>;
  readonly env?: NodeJS.ProcessEnv;
}

export const WORKLOADS: ReadonlyMap<string, Workload> = new Map([
  ["mixed", { run: mixedWorkload }],
  ["steady-compaction", { run: steadyCompaction }],
  // The lmdb-js failure depends on an uninitialized variable. A large thread pool gives each commit a fresh stack.
  ["compaction-during-backup", { run: compactionDuringBackup, env: { UV_THREADPOOL_SIZE: "512" } }],
]);

/** Runs one seed of a workload. If the seed fails, rejects with an error that contains the replay command. */
export async function runWorkload(name: string, seed: number): Promise<Totals> {
  const directory = temporaryDirectory("keelson-engine-");
  // Without a compile cache, the short-lived processes spend most of their time loading TypeScript.
  const env = { NODE_COMPILE_CACHE: enableCompileCache().directory, ...WORKLOADS.get(name)?.env };
  const { status, stdout, stderr } = await runProgram(process.execPath, [PROGRAM, name, `${seed}`, directory], { env });
  if (status !== 0) {
    const lines = [
      `seed ${seed} of the ${name} workload ${status === null ? "crashed or timed out" : "failed"} in ${directory}`,
      stderr.trim(),
      `replay: npm run seeds:engine -- --workload ${name} --seed ${seed}`,
      "The seed does not control the timing of threads and kills, so a replay may need several attempts.",
    ];
    throw new Error(lines.join("\n"));
  }
  rmSync(directory, { recursive: true });
  return JSON.parse(stdout);
}
