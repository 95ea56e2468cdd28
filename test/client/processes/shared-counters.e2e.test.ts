// Current clients and those of the last release increment and drain the same counter without losing a count.
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { checkOut, LAST_RELEASE, skipWithout as skipWithoutRelease } from "../../releases/releases.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { PRODUCTS } from "../../support/cluster/member-process.ts";
import { skipWithout } from "../../support/system-programs.ts";

const ROUNDS = 4;
const INCREMENTS_PER_ROUND = 10;

let released: Promise<{ readonly Client: typeof Client }> | undefined;

for (const product of PRODUCTS) {
  const skip = skipWithoutRelease(LAST_RELEASE) || (product === "etcd" && skipWithout("etcd"));
  test(`current clients and a client of ${LAST_RELEASE} share a counter on ${product}`, { skip }, async () => {
    released ??= import(path.join(checkOut(LAST_RELEASE), "src", "client", "index.ts"));
    await using cluster = await Cluster.start({ product, size: 1 });
    const options = { endpoints: cluster.endpoints, dialTimeoutMs: 60_000, dialKeepAliveTimeoutMs: 60_000 };
    await using old = new (await released).Client(options);
    await using first = new Client(options);
    await using second = new Client(options);

    const calls = [old, first, second].flatMap((client) => Array.from({ length: ROUNDS }, () => countAndDrain(client)));
    const drained = (await Promise.all(calls)).reduce((sum, count) => sum + count);
    assert.equal(drained + Number((await first.getKey("n"))?.text), calls.length * INCREMENTS_PER_ROUND);

    const read = () => first.update("ordered", () => undefined).then((kv) => kv?.text);
    const ordered = [first.increment("ordered"), read(), first.increment("ordered"), read()];
    assert.deepEqual(await Promise.all(ordered), [1, "1", 2, "2"]);
  });
}

/** Starts increments, an update and a transaction at once. Resolves with the amount removed from the counter. */
async function countAndDrain(client: Client): Promise<number> {
  const increments = Array.from({ length: INCREMENTS_PER_ROUND }, () => client.increment("n"));
  let byUpdate = 0;
  const update = client.update("n", (kv) => {
    byUpdate = Number(kv?.text ?? 0);
    return "0";
  });
  const transaction = client.transaction(async (tx) => {
    const count = Number((await tx.getText("n")) ?? 0);
    tx.put("n", "0");
    return count;
  });
  const [byTransaction] = await Promise.all([transaction, update, ...increments]);
  return byUpdate + byTransaction;
}
