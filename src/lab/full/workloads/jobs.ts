// The workload for `once`: callers race to run the job of the current period, and some are shut down at a random time.
import type { Turn } from "../../../client/index.ts";
import type { JobCall } from "../evidence.ts";
import { SHARED_PREFIX } from "../users.ts";
import { type Actor, runConcurrently, stagger } from "./actor.ts";
import { RANDOM_TTL_SECONDS_MAX } from "./leases.ts";

const PERIOD_MS = 700;
/** Both are longer than any run. */
const KEEP_SECONDS = [1000, Number.POSITIVE_INFINITY];
/** About the duration of a call. */
const SHUTDOWN_MS_MAX = 60;
/** The errors that a valid write can get, and that `once` does not retry. */
const FINAL_CODES = ["resource-exhausted", "data-loss", "unauthenticated"];
const LOST = ["failed-precondition"] as const;
const CLOSED = ["cancelled"] as const;

export async function jobOnce(actor: Actor): Promise<void> {
  const { stage, random } = actor;
  if (stage.phase !== "faults") return;
  const mode = random.pick(["skip", "rerun"] as const);
  const key = `${SHARED_PREFIX}job/${mode}/${Math.floor(stage.run.nowMs / PERIOD_MS)}`;
  await runConcurrently(actor, { from: 1, to: 2 }, () => callJob(actor, key, mode));
}

async function callJob(actor: Actor, key: string, mode: JobCall["mode"]): Promise<void> {
  const { stage, app, random } = actor;
  const { run, plan, counts } = stage;
  const call: JobCall = { key, mode, runs: 0, isUndisturbed: false, mustBeRecorded: false };
  stage.evidence.jobs.push(call);
  await using temporaryClient = random.chance(0.15) ? stage.connect(app.user) : undefined;
  const client = temporaryClient ?? actor.client;
  const cancel = new AbortController();
  const { signal } = cancel;
  const shutDown = (): void => (temporaryClient === undefined ? cancel.abort() : temporaryClient.close());
  const when = random.pick(["never", "in the job", "at any time"] as const);
  if (when === "at any time") void run.sleep(random.integer({ from: 0, to: SHUTDOWN_MS_MAX })).then(shutDown);
  let finishedAt = Number.NEGATIVE_INFINITY;
  let wasStopped = false;
  const job = async (turn: Turn): Promise<void> => {
    call.runs++;
    if (when === "in the job") shutDown();
    await stagger(actor);
    wasStopped = mode === "rerun" && turn.signal.aborted;
    if (!wasStopped) finishedAt = run.nowMs;
    counts[signal.aborted ? "jobs finished during a shutdown" : "jobs finished"]++;
  };
  const options = {
    ifInterrupted: mode,
    keepSeconds: random.pick(KEEP_SECONDS),
    ttlSeconds: RANDOM_TTL_SECONDS_MAX,
    // Without a signal, a claim is a single write.
    signal: temporaryClient !== undefined && mode === "skip" ? undefined : signal,
  };
  try {
    call.mustBeRecorded = (await client.once(key, job, options)).ran;
    stage.expectEqual("whether a job that was told to stop counts as run", wasStopped, false);
  } catch (error) {
    // A cancelled call must still record a job that had finished before, unless the request timed out or was rejected.
    const wasRefused = stage.evidence.failures.some(({ at, code }) => at >= finishedAt && FINAL_CODES.includes(code));
    if (error === signal.reason) call.mustBeRecorded = run.nowMs - finishedAt < app.requestTimeoutMs && !wasRefused;
    else stage.noteError(error, ...(wasStopped ? LOST : []), ...(temporaryClient === undefined ? [] : CLOSED));
  }
  call.isUndisturbed = plan.isFaultFree && temporaryClient === undefined && !wasStopped;
}
