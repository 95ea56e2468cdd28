// Runs one seed: starts a simulated cluster, runs a test body against it, and advances virtual time until the body
// ends.
//
//   test, apps ── Client ─────────────┬── tcp.ts ──┬── network.ts ── timeline.ts
//   members/server.ts ── API, Peers ──┘            │
//   service.ts ────────────────────────────────────┘
//
// An incarnation (incarnation.ts) is the lifetime of a simulated process, from its start to its crash. Members receive
// their incarnation as their clock. Test and application code uses its incarnation implicitly, through replaced globals
// such as setTimeout.
import * as timers from "node:timers";
import { TRACE_FORMAT, TRACE_VERSION, type TraceEvent } from "../trace/index.ts";
import type { NumberedFault } from "./faults.ts";
import { replaceGlobals } from "./globals/index.ts";
import { currentIncarnation } from "./incarnation.ts";
import type { ClusterOptions } from "./members/cluster.ts";
import { SeedRun } from "./seed-run.ts";
import { errorText } from "./shrink.ts";
import { type RunFailure, RunTimeline } from "./timeline.ts";

export interface SeedOptions extends ClusterOptions {
  readonly seed: number | string;
  /** The run fails if its body takes more virtual time. Default: one hour. */
  readonly limitMs?: number | undefined;
  /** The sequence numbers of scheduled faults to leave out, for minimizing a failing run. */
  readonly skippedFaults?: ReadonlySet<number> | undefined;
  /** Receives all trace events after the run, because the first event must list every process that was started. */
  readonly trace?: ((event: TraceEvent) => void) | undefined;
  /** The command that repeats the run, for the trace. */
  readonly replay?: string | undefined;
  /** Called when the globals have been replaced. Its result is disposed before they are restored. */
  readonly guard?: ((run: SeedRun) => AsyncDisposable | Disposable) | undefined;
}

export interface SeedResult {
  /** A fingerprint of the run. It covers the bytes that members and clients send, service calls, and their times. */
  readonly hash: string;
  readonly virtualMs: number;
  readonly events: number;
  /** The scheduled faults that began. */
  readonly faults: readonly NumberedFault[];
  /** The number of scheduled faults, including skipped ones and those after the end. */
  readonly faultsScheduled: number;
  readonly skippedFaults: ReadonlySet<number>;
  readonly failure: RunFailure | undefined;
}

type Body = (run: SeedRun) => Promise<void> | void;

const LIMIT_MS = 3_600_000;
/** A cluster without faults is ready after about a second. */
const START_MS_MAX = 60_000;
/**
 * The number of setImmediate callbacks that are queued at once. Node's real timers, such as the test runner's timeouts,
 * can fire between two batches.
 */
const BATCH_EVENTS = 256;

const { setImmediate: realSetImmediate } = timers;
/** Settles when the last queued run ends. Runs cannot overlap, because each replaces the process's globals. */
let lastRun: Promise<unknown> = Promise.resolve();

/**
 * Runs `body` with one seed, after any earlier runs. A failing seed does not reject, but sets the result's `failure`.
 */
export function runSeed(options: SeedOptions, body: Body): Promise<SeedResult> {
  return runExclusively(() => executeSeed(options, body));
}

/** Calls `run` when all earlier runs have ended. */
export function runExclusively<Result>(run: () => Promise<Result>): Promise<Result> {
  if (currentIncarnation()?.isDead === false)
    return Promise.reject(new Error("a simulation can't run inside another one"));
  const result = lastRun.then(run);
  lastRun = result.then(
    () => undefined,
    () => undefined,
  );
  return result;
}

async function executeSeed(options: SeedOptions, body: Body): Promise<SeedResult> {
  const { limitMs = LIMIT_MS, skippedFaults = new Set(), trace } = options;
  const events: TraceEvent[] = [];
  const timeline = new RunTimeline(String(options.seed), trace && ((event) => events.push(event)));
  const run = new SeedRun(timeline, options, skippedFaults);
  const replacements = new AsyncDisposableStack();
  try {
    replacements.use(replaceGlobals());
    replacements.use(options.guard?.(run));
    await runUntilDone(timeline, {
      isDone: () => run.cluster.isReady,
      limitMs: START_MS_MAX,
      subject: "the cluster's start",
    });
    let hasEnded = false;
    const runBody = async (): Promise<void> => {
      await body(run);
      hasEnded = true;
    };
    run.spawn({
      name: "test",
      kind: "test",
      boot: (incarnation) => void runBody().catch((error) => incarnation.fail(error)),
    });
    await runUntilDone(timeline, { isDone: () => hasEnded, limitMs, subject: "the simulation" });
    await run.end();
  } finally {
    await replacements.disposeAsync();
  }
  const { queue, journal, failure } = timeline;
  if (failure !== undefined)
    timeline.emit((at) => ({
      type: "violation",
      at,
      rule: "the test passes",
      oracle: "test",
      detail: errorText(failure.error),
      ...(failure.thrower !== undefined && { replica: failure.thrower }),
    }));
  if (trace !== undefined) for (const event of [traceHeader(run, options), ...events]) trace(event);
  return {
    hash: journal.hash,
    virtualMs: queue.now,
    events: queue.executedCount,
    faults: run.faults.startedFaults,
    faultsScheduled: run.faults.scheduled,
    skippedFaults,
    failure,
  };
}

/**
 * Runs events until the phase is done or the run has failed. Each event runs in its own setImmediate callback, because
 * Node drains all pending ticks and promise callbacks between two of them. An `await` would drain only some, so virtual
 * time would advance while simulated processes still had work to do.
 */
export function runUntilDone(
  timeline: RunTimeline,
  phase: { isDone(): boolean; limitMs: number; subject: string },
): Promise<void> {
  const untilMs = timeline.queue.now + phase.limitMs;
  const isOver = (): boolean => timeline.failure !== undefined || phase.isDone();
  const step = (): void => {
    try {
      if (isOver()) return;
      const ranEvent = timeline.queue.step(untilMs + timeline.graceMs);
      if (ranEvent) return;
      timeline.fail(new Error(`${phase.subject} hasn't ended after ${phase.limitMs} ms of virtual time`));
    } catch (error) {
      timeline.fail(error);
    }
  };
  return new Promise((resolve) => {
    const batch = (): void => {
      if (isOver()) return resolve();
      for (let count = 0; count < BATCH_EVENTS; count++) realSetImmediate(step);
      realSetImmediate(batch);
    };
    batch();
  });
}

/** Builds the trace's header. It lists every process as a replica, so that the viewer shows its pauses and crashes. */
function traceHeader(run: SeedRun, { seed, replay }: SeedOptions): TraceEvent {
  return {
    type: "run",
    at: 0,
    format: TRACE_FORMAT,
    version: TRACE_VERSION,
    producer: "keelson/testing",
    name: "simulate",
    seed: String(seed),
    replicas: run.processes.map(({ name }) => name),
    clients: [],
    programs: run.processes
      .filter(({ kind }) => kind !== "member")
      .map(({ name, kind }) => ({ name, kind: kind === "test" ? "body" : kind })),
    ...(replay !== undefined && { replay }),
  };
}
