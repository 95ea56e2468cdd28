// The watch workloads: the witness, which records the store's whole history, and the apps' watchers, which come and go.
import { CompactedError, RestoredError, type WatchEvent } from "../../../client/index.ts";
import type { RecordedWatch } from "../evidence.ts";
import type { SeenEvent } from "../judges/events.ts";
import { type RunStage, unlessFailed } from "../stage.ts";
import { type Actor, homeArea, rest } from "./actor.ts";

/** Never resolves. The operator compacts only what the witness has received, so any error of its watch is a bug. */
export async function witness(stage: RunStage): Promise<void> {
  const { log, seenAt } = stage.evidence;
  for await (const { events } of stage.connect("root").watch("", { prefix: true, startRevision: 1 })) {
    for (const event of events.map(seenEventOf)) {
      log.push(event);
      seenAt.set(event.revision, stage.run.nowMs);
    }
  }
}

/** Watches the app's area from a recent revision, for some steps. The watch has no time limit, so one that stalls is noticed. */
export async function watchOnce(actor: Actor): Promise<void> {
  const { stage, app, client, random } = actor;
  const { evidence, counts } = stage;
  const area = homeArea(actor);
  const startRevision = Math.max(1, evidence.revision + random.integer({ from: -30, to: 3 }));
  const watch: RecordedWatch = { app: app.name, area, startRevision, batches: [] };
  const [steps, isSlow] = [random.integer({ from: 1, to: 80 }), random.chance(0.2)];
  await using watcher = client.watch(area, { prefix: true, startRevision });
  if ((await unlessFailed(watcher.ready().then(() => true))) === undefined) return;
  evidence.watches.push(watch);
  try {
    for await (const { events } of watcher) {
      watch.batches.push(events.map(seenEventOf));
      counts["events delivered"] += events.length;
      for (const { kv } of events) stage.served(actor.name, evidence.calls.get(kv.text)?.invokedAt ?? 0);
      if (watch.batches.length === steps) return;
      if (isSlow && stage.phase === "faults") await rest(actor);
    }
  } catch (error) {
    if (!(error instanceof CompactedError) || error instanceof RestoredError) throw error;
    watch.compactRevision = error.compactRevision;
    counts["watches ended by a compaction"]++;
  }
}

function seenEventOf({ type, kv }: WatchEvent): SeenEvent {
  return { revision: kv.modRevision, type, key: kv.keyText, value: kv.text };
}
