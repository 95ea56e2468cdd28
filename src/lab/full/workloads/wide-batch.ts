// A batch of so many keys that members read, delete and deliver them in several steps, while other calls interleave.

import { KV, op } from "../../../client/index.ts";
import { connectionOf } from "../../../client/internal/index.ts";
import type { RangeStreamResponse } from "../../../protocol/etcd/proto/index.ts";
import { LONG_TTL_SECONDS, type RunStage } from "../stage.ts";
import { PRIVATE_PREFIX } from "../users.ts";
import { messagesOf, noteKeys, recordedGet } from "./answers.ts";

const PREFIX = `${PRIVATE_PREFIX}wide/`;
const END = `${PREFIX}~`;
const KEYS_PER_TXN = 128;
/** Exceeds the batching thresholds of the store and the API, which are at most 1,000 keys. */
const KEYS = 9 * KEYS_PER_TXN;

export async function putWideBatch(stage: RunStage): Promise<void> {
  const random = stage.run.random("wide batch");
  await using client = stage.connect("root", { members: random.shuffle(stage.initialMembers) });
  const reader = { stage, client, name: "the wide batch" };
  const query = { key: PREFIX, rangeEnd: END };
  const keys = Array.from({ length: KEYS }, (_, at) => PREFIX + String(at).padStart(4, "0"));
  const lease = await client.grantLease(LONG_TTL_SECONDS);
  const groups = Map.groupBy(keys, (_, at) => Math.floor(at / KEYS_PER_TXN));
  await Promise.all(
    Array.from(groups.values(), (group) =>
      client.txn({ do: group.map((key) => op.put(key, key, { lease })) }).commit(),
    ),
  );

  const attached = (await client.leaseTime(lease, { keys: true })).keys.map(toText);
  stage.expectEqual("the keys of the wide batch's lease", attached.sort(), keys);
  const streamKeys = async (): Promise<void> => {
    const range = { key: Buffer.from(PREFIX), rangeEnd: Buffer.from(END) };
    const stream = await connectionOf(client).answers(KV.method.rangeStream, range);
    const streamed: string[] = [];
    for await (const { rangeResponse } of messagesOf<RangeStreamResponse>(stream))
      for (const { key } of rangeResponse?.kvs ?? []) streamed.push(toText(key));
    stage.expectEqual("the streamed keys of the wide batch", streamed, keys);
  };
  await stage.tryCall(streamKeys(), "revision compacted", ...stage.expectedStreamErrors);

  const remove = async (): Promise<void> => {
    if (random.chance(0.5)) {
      const { revision } = await client.revokeLease(lease);
      noteKeys(stage, { reader: reader.name, query, revision }, []);
    } else {
      const { header, deleted, prevKvs } = await client.delete(PREFIX, { rangeEnd: END, prevKv: true });
      noteKeys(stage, { reader: reader.name, query, revision: header.revision - 1, count: deleted }, prevKvs);
    }
    stage.counts["wide batches deleted"]++;
  };
  const limit = random.integer({ from: 1, to: KEYS });
  await Promise.all([
    recordedGet(reader, query),
    recordedGet(reader, { ...query, sortBy: "value", order: "descend", limit }),
    stage.run.sleep(random.float() * 5).then(remove),
  ]);
}

function toText(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}
