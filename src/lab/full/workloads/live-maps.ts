// Follows a live map while other clients put and delete its keys. Each state must match the store at the map's
// revision, and `syncLive` must bring the map up to every revision that was known before the call.
import { type Live, syncLive } from "../../../client/index.ts";
import { LEASED_PREFIX } from "../users.ts";
import { type Actor, userPrefix } from "./actor.ts";

const POLL_MS = 50;
const SYNC_PAUSE_MS_MAX = 400;

/** Returns only after the map has caught up, so a stalled map fails the recovery check of the app's watch activity. */
export async function followLiveMap(actor: Actor): Promise<void> {
  const { stage, name: reader, client, random } = actor;
  const { run, evidence } = stage;
  // In some seeds, the leased keys fill several pages.
  const prefix = random.chance(0.3) ? LEASED_PREFIX : userPrefix(actor);
  let notBefore = evidence.latestKnownRevision;
  await using map = await client.live(prefix);
  const copy = new Map(map);
  const recordState = (changed: readonly string[]): void => {
    for (const key of changed) {
      const value = map.get(key);
      if (value === undefined) copy.delete(key);
      else copy.set(key, value);
    }
    stage.expectEqual("the size of a copy that a live map's listener keeps", copy.size, map.size);
    const kvs = [...copy.keys()].sort().map((key) => ({ key: prefix + key, value: copy.get(key) ?? "" }));
    evidence.readings.push({ reader, query: { key: prefix, prefix: true }, revision: map.revision, notBefore, kvs });
    notBefore = map.revision;
  };
  recordState([]);
  map.onChange(recordState);
  const endsAt = run.nowMs + random.integer({ from: 0, to: 4000 });
  // Some maps are never synchronized, so that `syncLive` cannot hide a stalled watch by reading the keys again.
  const syncs = random.chance(0.7);
  while (stage.phase === "faults" && run.nowMs < endsAt) {
    if (syncs) await stage.tryCall(syncAndRecord(actor, map, prefix));
    await run.sleep(syncs ? random.integer({ from: 1, to: SYNC_PAUSE_MS_MAX }) : POLL_MS);
  }
  const targetRevision = evidence.log.findLast(({ key }) => key.startsWith(prefix))?.revision ?? 0;
  while (map.revision < targetRevision && !map.failed.aborted) await run.sleep(POLL_MS);
  map.failed.throwIfAborted();
  stage.counts["live maps followed"]++;
}

/** Records the map's state after `syncLive` as a linearizable read of the prefix. */
async function syncAndRecord({ stage, name }: Actor, map: Live, prefix: string): Promise<void> {
  const { evidence } = stage;
  const notBefore = evidence.latestKnownRevision;
  await syncLive(map);
  const kvs = [...map.keys()].sort().map((key) => ({ key: prefix + key, value: map.get(key) ?? "" }));
  const query = { key: prefix, prefix: true };
  evidence.readings.push({ reader: `${name}, after syncLive,`, query, revision: map.revision, notBefore, kvs });
  stage.counts["live maps synchronized"]++;
}
