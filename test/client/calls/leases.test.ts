// Tests lease renewal with short and very long TTLs.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterConnection } from "../../../src/client/connection/cluster-connection.ts";
import { Client } from "../../../src/client/index.ts";
import { renewals } from "../../../src/client/lease.ts";
import { Cable } from "../../support/cable.ts";
import { serveMember } from "../../support/memory-host.ts";
import { FakeMember } from "../fake-member.ts";

test("a lease is renewed over a new connection if the old connection silently drops traffic", async () => {
  await using served = await serveMember();
  await using cable = await Cable.to(served.address);
  await using client = new Client({ endpoints: [cable.endpoint] });
  await using lease = await client.lease(3);
  cable.forget();
  await new Promise((resolve) => setTimeout(resolve, 3500));
  assert.equal(lease.lost.aborted, false);
});

test("a lease with a TTL of many years is renewed without a timer overflow", async () => {
  const ttlSeconds = 9_000_000_000;
  await using member = await FakeMember.start({ keepAlive: () => ({ ID: 5n, TTL: BigInt(ttlSeconds) }) });
  const connection = new ClusterConnection({
    endpoints: [member.endpoint],
    requestTimeoutMs: Number.POSITIVE_INFINITY,
  });
  const warnings: Error[] = [];
  process.on("warning", (warning) => warnings.push(warning));
  const end = new AbortController();
  const askedMs = performance.now() - (ttlSeconds * 1000) / 2; // more than a third of the TTL has passed
  for await (const {
    response: { TTL },
  } of renewals(connection, { id: 5n, ttlSeconds, askedMs, signal: end.signal })) {
    assert.equal(TTL, BigInt(ttlSeconds));
    end.abort();
  }
  connection.close();
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(
    warnings.filter(({ name }) => name === "TimeoutOverflowWarning"),
    [],
  );
});
