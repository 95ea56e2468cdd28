// The watch workloads: the "witness", a watcher that records the store's full history, and the apps' short-lived
// watchers.
import {
  CompactedError,
  RestoredError,
  RpcError,
  type WatchEvent,
  type WatchedChange,
  type WatchOptions,
} from "../../../client/index.ts";
import type { RecordedWatch } from "../evidence.ts";
import type { SeenEvent } from "../judges/events.ts";
import type { ExpectedError, RunStage } from "../stage.ts";
import { keysWithPrefix, TEMPORARY_GRANT } from "../users.ts";
import { reducedValue } from "../values.ts";
import { type Actor, sleepBetweenSteps, userPrefix } from "./actor.ts";
import { noteKeys } from "./answers.ts";
import { putOnce } from "./key-values.ts";
import { followLiveMap } from "./live-maps.ts";

/** The arguments of a watch. */
interface WatchArguments extends Pick<WatchOptions, "startRevision" | "prevKv" | "progressNotify" | "signal"> {
  readonly query: RecordedWatch["query"];
  readonly needsGrant?: boolean;
  /** Runs when the watcher exists, before its iteration. */
  readonly onReady?: () => Promise<void>;
  /** Called after each step of the iteration that has events. */
  readonly isDone: (events: readonly WatchEvent[]) => boolean | Promise<boolean>;
}

/** Never resolves. The operator compacts only what the witness has received, so any error of its watch is a bug. */
export async function recordHistory(stage: RunStage): Promise<void> {
  const { log, seenAt } = stage.evidence;
  const client = stage.connect("root");
  const watchAll = () => client.watch("", { prefix: true, startRevision: 1 });
  let watcher = watchAll();
  // Faults have already started, and a watcher survives outages only once it is established, so retry until then.
  while (!(await stage.tryCall(watcher.ready().then(() => true)))) watcher = watchAll();
  for await (const { events } of watcher) {
    for (const event of events) {
      log.push({ ...seenEventOf(event), lease: event.kv.lease });
      seenAt.set(event.kv.modRevision, stage.run.nowMs);
    }
  }
}

export function watchOnce(actor: Actor): Promise<void> {
  const { stage, random } = actor;
  if (stage.phase !== "faults" || random.chance(0.4)) return watchUserPrefix(actor);
  if (random.chance(0.3)) return stage.tryCall(followLiveMap(actor));
  // A concurrent compaction would leave a gap in the result of `history`.
  return !stage.plan.compacts && random.chance(0.25) ? readHistory(actor) : watchBriefly(actor);
}

/** Watches the user's key prefix for several responses. There is no time limit, so a stalled watch is detected. */
function watchUserPrefix(actor: Actor): Promise<void> {
  const { stage, random } = actor;
  const isSlow = random.chance(0.2);
  let steps = random.integer({ from: 1, to: random.pick([2, 30]) });
  return runWatcher(actor, {
    ...randomWatchOptions(actor),
    query: { key: userPrefix(actor), prefix: true },
    // A fault that is aimed at this put also hits a watcher whose first event is in flight.
    async onReady() {
      if (stage.phase === "faults") await putOnce(actor);
    },
    async isDone(events) {
      for (const { kv } of events) stage.noteSuccess(actor.name, stage.evidence.calls.get(kv.text)?.invokedAt ?? 0);
      if (isSlow && stage.phase === "faults") await sleepBetweenSteps(actor);
      return --steps === 0;
    },
  });
}

/**
 * Runs a time-limited watch that may receive no events: on one key, with a filter, or under a temporarily granted role.
 */
function watchBriefly(actor: Actor): Promise<void> {
  const { stage, app, random } = actor;
  const needsGrant = stage.plan.hasAuth && app.user === TEMPORARY_GRANT.user && random.chance(0.6);
  const keyPrefix = needsGrant ? "ann/" : userPrefix(actor);
  const keys = random.chance(0.3) ? { key: random.pick(keysWithPrefix(keyPrefix)) } : { key: keyPrefix, prefix: true };
  return runWatcher(actor, {
    ...randomWatchOptions(actor),
    query: { ...keys, ...random.pick([{}, { without: "puts" }, { without: "deletes" }] as const) },
    needsGrant,
    signal: AbortSignal.timeout(random.integer({ from: 1, to: 2500 })),
    isDone: () => false,
  });
}

export function randomWatchOptions({
  stage,
  random,
}: Actor): Pick<WatchArguments, "startRevision" | "prevKv" | "progressNotify"> {
  const recent = Math.max(1, stage.evidence.revision + random.integer({ from: -30, to: 3 }));
  return {
    startRevision: random.chance(0.5) ? undefined : recent,
    prevKv: random.chance(0.5),
    progressNotify: random.chance(0.5),
  };
}

/** Runs one Watcher, and records what it delivers. */
export async function runWatcher(
  actor: Actor,
  { query, needsGrant = false, onReady, isDone, ...options }: WatchArguments,
): Promise<void> {
  const { stage, app, client } = actor;
  const { startRevision, prevKv = false, signal } = options;
  const { key, ...selection } = query;
  await using watcher = client.watch(key, { ...selection, ...options });
  const expected: ExpectedError[] = [];
  if (needsGrant) expected.push("permission-denied");
  if (signal !== undefined) expected.push("cancelled");
  const ready = watcher.ready().then(() => true);
  if (!(await stage.tryCall(ready, ...expected))) return;
  const arrivalFields = needsGrant && { arrivalTimes: new Map<string, number>() };
  const watch: RecordedWatch = {
    app: app.name,
    query,
    startRevision,
    readyAt: stage.run.nowMs,
    batches: [],
    ...arrivalFields,
  };
  stage.evidence.watches.push(watch);
  await onReady?.();
  try {
    for await (const change of watcher) {
      noteChange(actor, watch, change, { prevKv });
      if (change.events.length === 0)
        stage.expectEqual("whether a watcher asked for progress", options.progressNotify, true);
      else if (await isDone(change.events)) return;
    }
    if (signal?.aborted !== true) throw new Error(`the iteration of ${actor.name} ended unexpectedly`);
  } catch (error) {
    if (needsGrant && error instanceof RpcError && error.code === "permission-denied") return;
    if (!(error instanceof CompactedError) || error instanceof RestoredError) throw error;
    watch.compactRevision = error.compactRevision;
    stage.counts["watches ended by a compaction"]++;
  }
}

async function readHistory(actor: Actor): Promise<void> {
  const { stage, app, client } = actor;
  const { run, evidence, counts } = stage;
  const query = { key: userPrefix(actor), prefix: true };
  const { latestKnownRevision } = evidence;
  const watch: RecordedWatch = { app: app.name, query, startRevision: 1, readyAt: run.nowMs, batches: [] };
  evidence.watches.push(watch);
  try {
    for await (const change of client.history(query.key, { prefix: true }))
      noteChange(actor, watch, change, { prevKv: true });
    watch.progress = latestKnownRevision;
    counts["histories read"]++;
  } catch (error) {
    stage.noteError(error);
  }
}

/** Records one watch response. */
export function noteChange(
  { stage, name: reader }: Actor,
  watch: RecordedWatch,
  { header, events }: WatchedChange,
  requested: { readonly prevKv: boolean },
): void {
  const { run, evidence, counts } = stage;
  if (events.length === 0) {
    watch.progress = Math.max(watch.progress ?? 0, header.revision);
    counts["progress notifications"]++;
    return;
  }
  const isLate = events.some(({ kv }) => kv.modRevision <= (watch.progress ?? 0));
  stage.expectEqual("whether an event follows the progress notification that covers it", isLate, false);
  watch.batches.push(events.map(seenEventOf));
  counts["events delivered"] += events.length;
  for (const { type, kv, prevKv } of events) {
    const query = { key: kv.keyText };
    const revision = kv.modRevision;
    if (!requested.prevKv) stage.expectEqual("a previous state that wasn't requested", prevKv, undefined);
    if (type === "put") noteKeys(stage, { reader, query, revision }, [kv]);
    if (type === "put") watch.arrivalTimes?.set(kv.text, run.nowMs);
    // A compaction may have removed the previous state.
    if (prevKv !== undefined || (requested.prevKv && revision > evidence.compactedAtMost))
      noteKeys(stage, { reader, query, revision: revision - 1 }, [prevKv]);
  }
}

function seenEventOf({ type, kv }: WatchEvent): SeenEvent {
  return { revision: kv.modRevision, type, key: kv.keyText, value: reducedValue(kv.text) };
}
