// Tests the search for a lock's contenders among unrelated keys: its results against a model, its behavior with a
// member that omits leases, and its number of requests.
import { connectionOf } from "../../../src/client/internal/index.ts";
import "../../support/seeded-properties.ts";
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { fromBinary, toBinary } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { type Client, KV, Lock, op } from "../../../src/client/index.ts";
import {
  type RangeRequest,
  RangeRequest_SortTarget,
  type RangeResponse,
} from "../../../src/protocol/etcd/proto/index.ts";
import { eventually } from "../../support/eventually.ts";
import { Testbed } from "../suite/testbed.ts";
import { inMemory } from "../suite/transports.ts";

type Key = readonly [suffix: string, lease: bigint];

const CONTENDERS: readonly Key[] = [
  ["1a", 26n],
  ["26", 26n],
  ["001A", 26n],
  ["-1a", -26n],
  ["-26", -26n],
  ["ffffffffffffffe6", -26n],
  ["18446744073709551590", -26n],
];
const DATA: readonly Key[] = [
  ["", 26n],
  ["-", 26n],
  ["0", 0n],
  ["01a", 0n],
  ["1b", 26n],
  ["-01a", 26n],
  ["1a/1a", 26n],
  ["1a\n", 26n],
  ["0x1a", 26n],
];
/** Key prefixes, each of which is filled with more keys than fit on the first page. */
const CROWDS = ["-0/", "00", "1/", "1a-", "25", "data/", "ffff"];

for (const omitsLeases of [false, true]) {
  test(`the lock holder is the oldest contender among unrelated keys${omitsLeases ? ", even if listings omit leases" : ""}`, async (t) => {
    await using testbed = await Testbed.start(inMemory);
    const client = testbed.client();
    if (omitsLeases) omitLeases(t, client);
    for (const id of [26n, -26n]) await client.grantLease(600, { id });
    const check = async (steps: readonly (Key | string)[]): Promise<void> => {
      await client.delete("n/", { prefix: true });
      let oldest: number | undefined;
      for (const step of steps) {
        const revision = await putKeys(client, typeof step === "string" ? crowd(step, 40) : [step]);
        if (CONTENDERS.some((key) => key === step)) oldest ??= revision;
      }
      assert.equal((await client.lockHolder("n"))?.revision, oldest);
      await using lease = await client.lease(60);
      await using lock = await Lock.tryAcquire(connectionOf(client), { name: "n", lease });
      assert.equal(lock === undefined, oldest !== undefined);
    };
    const steps = fc.shuffledSubarray([...CONTENDERS, ...DATA, ...CROWDS], { maxLength: 6 });
    const examples = [[...DATA], ...CONTENDERS.map((key) => ["00", key, "25"])].map((one): [(Key | string)[]] => [one]);
    await fc.assert(fc.property(steps, check), { numRuns: 20, examples });
  });
}

test("acquiring a free lock takes one request with a few unrelated keys, and skips keys under nested prefixes", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  const { mock } = t.mock.method(connectionOf(client), "request");
  const callsOfLock = (): Promise<number> => {
    mock.resetCalls();
    return client.lock("n", () => mock.callCount());
  };
  await putKeys(client, [...crowd("", 20), ...crowd("name", 100)]);
  assert.equal(await callsOfLock(), 1);
  await client.delete("n/", { prefix: true });
  for (const part of "abc") await putKeys(client, crowd(`data/${part}`, 128));
  assert.equal(await callsOfLock(), 3);
});

test("the contender search restarts if its revision is compacted before any of its requests", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const [client, other] = [testbed.client(), testbed.client()];
  await putKeys(client, crowd("0", 40));
  const { revision } = await other.lock("n");
  const request = connectionOf(client).request.bind(connectionOf(client));
  let callsLeft = 0;
  t.mock.method(connectionOf(client), "request", async (...call: Parameters<typeof request>) => {
    if (--callsLeft === 0) await other.compact((await other.put("k", "v")).header.revision);
    return request(...call);
  });
  for (callsLeft of [2, 3, 4, 5]) assert.equal((await client.lockHolder("n"))?.revision, revision);
});

test("a long lock queue mixed with data keys keeps its order when waiters in the middle cancel", async () => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  await putKeys(client, crowd("0", 40));
  const awaitKeys = (count: number) =>
    eventually(`${count} keys exist`, async () => (await client.get("n/", { prefix: true })).count === count);
  const first = await client.lock("n");
  const cancel = new AbortController();
  const leaving = Promise.allSettled(Array.from({ length: 35 }, () => client.lock("n", { signal: cancel.signal })));
  await awaitKeys(76);
  const isHolder = async ({ revision }: Lock) => (await client.lockHolder("n"))?.revision === revision;
  const staying = Promise.all([client.lock("n", isHolder), client.lock("n", isHolder)]);
  await awaitKeys(78);
  cancel.abort();
  await Promise.all([leaving, awaitKeys(43)]);
  assert.ok(await isHolder(first));
  await first.release();
  assert.deepEqual(await staying, [true, true]);
});

function crowd(start: string, length: number): readonly Key[] {
  return Array.from({ length }, (_, at) => [start + at, 0n]);
}

async function putKeys(client: Client, keys: readonly Key[]): Promise<number> {
  const puts = keys.map(([suffix, lease]) => op.put(`n/${suffix}`, "v", { lease }));
  return (await client.txn({ do: puts }).commit()).header.revision;
}

/** Removes leases from keys-only responses, as etcd 3.7 does. */
function omitLeases(t: TestContext, client: Client): void {
  const connection = connectionOf(client);
  const send = connection.request.bind(connection);
  const strip = ({ keysOnly, sortTarget }: RangeRequest, response: RangeResponse): RangeResponse => {
    if (keysOnly && sortTarget !== RangeRequest_SortTarget.VALUE) for (const kv of response.kvs) kv.lease = 0n;
    return response;
  };
  t.mock.method(connection, "request", async (...[path, message, options]: Parameters<typeof send>) => {
    const { range, txn } = KV.method;
    const bytes = await send(path, message, options);
    if (path.endsWith("/Range"))
      return toBinary(range.output, strip(fromBinary(range.input, message), fromBinary(range.output, bytes)));
    if (!path.endsWith("/Txn")) return bytes;
    const [{ success, failure }, answer] = [fromBinary(txn.input, message), fromBinary(txn.output, bytes)];
    for (const [at, { response }] of answer.responses.entries()) {
      const request = (answer.succeeded ? success : failure)[at]?.request;
      if (request?.case === "requestRange" && response.case === "responseRange") strip(request.value, response.value);
    }
    return toBinary(txn.output, answer);
  });
}
