// `client.once` in virtual time. The apps record their runs in the test's variables, which no fault affects.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Client, OnceResult, Turn } from "../../../src/client/index.ts";
import type { Simulation } from "../../../src/testing/index.ts";
import { APPS, breakQuorum, reporting, testInVirtualTime, testUnderRandomFaults, until } from "./runs.ts";

const JOBS = 5;
const JOB_ERROR = new Error("the job failed");
const NOT_RECORDED = /its lock was lost, so it is not recorded/;

export function onceSimulations(): void {
  testUnderRandomFaults("skip runs a job at most once, and loses it only if a caller crashes", async (sim) => {
    /** `unsettled` counts the calls in progress. At the end, those are the calls that a crash interrupted. */
    const jobs = Array.from({ length: JOBS }, (_, at) => ({ key: `job/${at}`, starts: 0, unsettled: 0 }));
    await runEverywhere(sim, jobs, async (client, job) => {
      let hasRun = false;
      job.unsettled++;
      const { ran } = await client.once(job.key, async () => {
        assert.equal(++job.starts, 1, "a job ran twice");
        hasRun = true;
        await sleep(500);
      });
      job.unsettled--;
      assert.equal(ran, hasRun);
    });
    for (const { starts, unsettled } of jobs) assert.ok(starts === 1 || unsettled > 0, "a job was lost");
  });

  testUnderRandomFaults("rerun finishes each job, and repeats it only after an interruption", async (sim) => {
    /** `isRecorded`: a runner has returned without losing its lock. */
    const states = { newest: 0, isFinished: false, isRecorded: false };
    const jobs = Array.from({ length: JOBS }, (_, at) => ({ key: `job/${at}`, ...states }));
    await runEverywhere(sim, jobs, async (client, job) => {
      const run = async ({ signal, revision }: Turn) => {
        assert.ok(!job.isRecorded, "a job ran again although its runner wasn't interrupted");
        assert.ok(revision > job.newest, "a fencing token didn't grow");
        job.newest = revision;
        await sleep(500);
        assert.ok(signal.aborted || job.newest === revision, "two runs overlap, and the older one isn't aborted");
        if (Math.random() < 0.1) throw JOB_ERROR;
        if (!signal.aborted) job.isFinished = true;
        return { signal, revision };
      };
      const result = await client.once(job.key, reporting(run), { ifInterrupted: "rerun", ttlSeconds: 3 });
      assert.ok(job.isFinished, "a call returned before the job had finished");
      if (!result.ran || result.value.signal.aborted) return;
      assert.equal(job.newest, result.value.revision, "a job ran again although its runner wasn't interrupted");
      job.isRecorded = true;
    });
  });

  for (const ifInterrupted of ["skip", "rerun"] as const) {
    testInVirtualTime(`${ifInterrupted}: once waits for a quorum; keepSeconds counts from the claim`, async (sim) => {
      const client = sim.client();
      const call = async (signal?: AbortSignal) =>
        (await client.once("k", () => {}, { ifInterrupted, keepSeconds: 20, signal })).ran;
      await client.get("k");
      breakQuorum(sim, 40_000);
      const waiting = call();
      await assert.rejects(call(AbortSignal.timeout(30_000)), { name: "TimeoutError" });
      assert.equal(await waiting, true);
      await sim.sleep(19_000);
      assert.equal(await call(), false);
      await sim.sleep(3000);
      assert.equal(await call(), true);
    });
  }

  for (const [ifInterrupted, kind, expected] of [
    ["skip", "crash", ["other: false", "runner: false"]],
    ["skip", "pause", ["other: false", "finishes, aborted: false", "runner: true"]],
    ["rerun", "crash", ["other: true after the TTL", "runner: false"]],
    ["rerun", "pause", ["other: true after the TTL", "finishes, aborted: true", "runner: not recorded"]],
  ] as const) {
    testInVirtualTime(`once in ${ifInterrupted} mode handles a ${kind} of the app that runs the job`, async (sim) => {
      const log: string[] = [];
      const note = (name: string, { ran }: OnceResult<void>, when = "") => log.push(`${name}: ${ran}${when}`);
      let hasStarted = false;
      sim.app("runner", async ({ client }) => {
        const job = async ({ signal }: Turn): Promise<void> => {
          hasStarted = true;
          await sleep(1000);
          log.push(`finishes, aborted: ${signal.aborted}`);
        };
        try {
          note("runner", await client.once("k", job, { ifInterrupted }));
        } catch (error) {
          assert.match(String(error), NOT_RECORDED);
          log.push("runner: not recorded");
        }
      });
      await until(sim, () => hasStarted);
      sim.inflict({ kind, target: "runner", ms: 20_000 });
      const beganMs = Date.now();
      const result = await sim.client().once("k", () => {}, { ifInterrupted });
      note("other", result, Date.now() - beganMs > 14_000 ? " after the TTL" : "");
      await until(sim, () => log.length === expected.length);
      assert.deepEqual(log, expected);
    });
  }
}

/**
 * Each app makes the call for each job in turn, under faults. It repeats a call whose job has thrown or stopped early,
 * and starts over after a crash.
 */
async function runEverywhere<Job>(
  sim: Simulation,
  jobs: readonly Job[],
  call: (client: Client, job: Job) => Promise<void>,
): Promise<void> {
  const done = new Set<string>();
  for (const name of APPS) {
    sim.app(name, async ({ client }) => {
      done.delete(name);
      loseSomeResponses(sim, client, name);
      for (const job of jobs) {
        await sleep(3000 - (Date.now() % 3000));
        while (await call(client, job).then(() => false, isJobError));
      }
      done.add(name);
    });
  }
  await sim.chaos(15_000);
  await until(sim, () => done.size === APPS.length);
}

function isJobError(error: unknown): true {
  if (error !== JOB_ERROR && !NOT_RECORDED.test(String(error))) throw error;
  return true;
}

/**
 * Isolates the app while a transaction is in flight, often beyond its timeout. Random faults rarely hit those
 * milliseconds.
 */
function loseSomeResponses(sim: Simulation, client: Client, target: string): void {
  const txn = client.txn.bind(client);
  client.txn = () => {
    const isolate = (): void => sim.inflict({ kind: "isolate", target, ms: Math.random() * 25_000 });
    if (Math.random() < 0.2) setTimeout(isolate, Math.random() * 4);
    return txn();
  };
}
