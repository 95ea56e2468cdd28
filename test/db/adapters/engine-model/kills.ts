// Runs a process that is killed with SIGKILL while it uses the engine, and checks the state that the process leaves.
// The operating system's cache survives a kill, so these checks cannot detect a missing fsync.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import path from "node:path";
import { Prng } from "../../../../src/base/index.ts";
import type { EngineReader } from "../../../../src/db/mvcc/index.ts";
import { stateDifference } from "./model.ts";
import { RandomWrites } from "./random-writes.ts";
import { countCommit } from "./totals.ts";
import { checkReopen, openEngine, type Trial } from "./trial.ts";

const PROGRAM = path.join(import.meta.dirname, "killed-program.ts");
const TIMEOUT_MS = 60_000;

export interface KillPlan {
  readonly directory: string;
  readonly seed: number;
  readonly round: number;
  /** The kill follows shortly after the start of this operation. */
  readonly operation: "open" | "commit" | "defragment" | "close";
}

/** What the killed program reports, as one line of JSON after each change. */
export interface Progress {
  startedCommits: number;
  flushedCommits: number;
  defragmentations: number;
  isOpening: boolean;
  isDefragmenting: boolean;
}

export function killWhileOpening(trial: Trial, round: number): void {
  runUntilKilled(trial, round, "open");
}

/** Kills a writer, and advances the model to the last commit that survived. */
export async function killWhileWriting(trial: Trial, round: number): Promise<void> {
  const random = new Prng(`${trial.seed}/steps/${round}`);
  const progress = runUntilKilled(trial, round, random.pick(["commit", "commit", "defragment", "defragment", "close"]));
  // Nothing has opened the engine since the first kill, so this kill can interrupt the recovery.
  if (random.chance(0.4)) killWhileOpening(trial, round);
  const { engines, engine } = openEngine(trial.directory, { isReadOnly: true });
  advanceModel(trial, engine, { round, ...progress });
  await engines.close();
  await checkReopen(trial);
}

/** Repeats the killed writer's commits on the model, until the model has all flushed commits and equals the engine. */
function advanceModel(
  { seed, model, totals }: Trial,
  engine: EngineReader,
  { round, startedCommits, flushedCommits }: Progress & { readonly round: number },
): void {
  const source = new RandomWrites(model, { seed, round });
  const differences: string[] = [];
  for (let commits = 0; commits <= startedCommits; commits++) {
    if (commits >= flushedCommits) {
      const difference = stateDifference(engine, model);
      if (difference === undefined) return;
      differences.push(`commit ${commits}: ${difference}`);
    }
    const writes = source.nextCommit();
    model.commit(writes);
    countCommit(totals, writes);
  }
  assert.fail(
    `after the kill in round ${round}, the engine matches neither the last flushed commit nor a later commit:\n${differences.join("\n")}`,
  );
}

function runUntilKilled({ directory, seed, totals }: Trial, round: number, operation: KillPlan["operation"]): Progress {
  const plan: KillPlan = { directory, seed, round, operation };
  const { error, signal, status, stdout, stderr } = spawnSync(process.execPath, [PROGRAM, JSON.stringify(plan)], {
    encoding: "utf8",
    timeout: TIMEOUT_MS,
  });
  assert.ok(signal === "SIGKILL", `round ${round} failed before the kill (${error ?? signal ?? status}):\n${stderr}`);
  const progress: Progress = JSON.parse(stdout.split("\n").at(-2) ?? "");
  totals.kills++;
  totals.defragmentations += progress.defragmentations;
  if (progress.isOpening) totals.killsWhileOpening++;
  if (progress.isDefragmenting) totals.killsWhileDefragmenting++;
  return progress;
}
