// The batch workload: puts several private keys concurrently, reads them and deletes them, while watching them.
//
// A large batch exceeds the HTTP/2 flow-control window in both directions, and its deletion reaches the watcher as a
// fragmented response.
import { SMALL_REQUEST_BYTES_MAX } from "../plan.ts";
import { PRIVATE_PREFIX } from "../users.ts";
import { largeValue, reducedValue } from "../values.ts";
import type { Actor } from "./actor.ts";
import { noteKeys, recordedGet } from "./answers.ts";
import { runWatcher } from "./watches.ts";

const LARGE = { keys: 6, bytes: { from: 170_000, to: 220_000 } };
/** Each value spans at most two HTTP/2 frames. */
const SMALL = { keys: 3, bytes: { from: 0, to: 20_000 } };
/** How long the watcher stays open to receive the deletion. */
const LINGER_MS = 3000;

export async function batchOnce(actor: Actor): Promise<void> {
  const { stage, app } = actor;
  const { run, plan, evidence, counts } = stage;
  await run.sleep(actor.random.integer({ from: 0, to: 1000 }));
  if (stage.phase !== "faults") return;
  const isLarge = counts["batches with large values"] < plan.largeBatches && actor.random.chance(0.5);
  if (isLarge) counts["batches with large values"]++;
  const prefix = `${PRIVATE_PREFIX}${app.name}/${run.nowMs.toFixed(3)}/`;
  const end = new AbortController();
  runWatcher(actor, {
    query: { key: prefix, prefix: true },
    startRevision: evidence.latestKnownRevision + 1,
    prevKv: true,
    signal: end.signal,
    isDone: (events) => events.at(-1)?.type === "delete",
  }).catch((error) => run.fail(error));
  await stage.tryCall(putReadAndDelete(actor, prefix, isLarge ? LARGE : SMALL));
  void run.sleep(LINGER_MS).then(() => end.abort());
  if (isLarge) await putOversizedValue(actor, `${prefix}refused`);
}

/** Sends an oversized put. If it far exceeds the limit, the member rejects it while the client is still sending. */
function putOversizedValue({ stage, client, random }: Actor, key: string): Promise<void> {
  const isFarBeyond = random.chance(0.3);
  const put = client.put(key, new Uint8Array(SMALL_REQUEST_BYTES_MAX * (isFarBeyond ? 3 : 1)));
  return stage.expectRejection("a put beyond the limit", put, isFarBeyond ? "message too large" : "request too large");
}

async function putReadAndDelete(actor: Actor, prefix: string, { keys, bytes }: typeof LARGE): Promise<void> {
  const { stage, name: reader, client, random } = actor;
  const names = Array.from({ length: keys }, (_, at) => prefix + at);
  const query = { key: prefix, prefix: true };
  await Promise.all(names.map((key) => client.put(key, largeValue(key, random.integer(bytes)))));
  const { header, kvs } = await recordedGet(actor, query);
  stage.expectEqual(
    `the batch ${prefix}`,
    kvs.map(({ text, version }) => [reducedValue(text), version]),
    names.map((key) => [key, 1]),
  );
  const page = {
    key: `${prefix}1`,
    rangeEnd: `${prefix}~`,
    limit: random.integer({ from: 1, to: keys }),
    keysOnly: true,
  };
  const refusals = stage.plan.compacts ? (["revision compacted"] as const) : [];
  await stage.tryCall(recordedGet(actor, page, { revision: header.revision }), ...refusals);
  const deletion = await client.delete(prefix, { prefix: true, prevKv: true });
  const { revision } = deletion.header;
  stage.expectEqual(`the number of keys deleted under ${prefix}`, deletion.deleted, keys);
  noteKeys(stage, { reader, query, revision: revision - 1 }, deletion.prevKvs);
  noteKeys(stage, { reader, query, revision }, []);
  stage.counts["batches deleted"]++;
}
