// Tests that cleanup still happens when a call is cancelled or its client is closed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { connectionOf } from "../../../src/client/internal/index.ts";
import { eventually } from "../../support/eventually.ts";
import { Testbed } from "../suite/testbed.ts";
import { inMemory } from "../suite/transports.ts";

for (const keepSeconds of [60, Number.POSITIVE_INFINITY]) {
  for (const how of ["cancelled", "closed"]) {
    test(`once records its key if and only if the job ran, when ${how} at any request (keepSeconds ${keepSeconds})`, async (t) => {
      await using testbed = await Testbed.start(inMemory);
      const other = testbed.client();
      for (const ifInterrupted of ["skip", "rerun"] as const) {
        for (let step = 1, isStopped = true; isStopped; step++) {
          await using client = testbed.client();
          const [key, cancel] = [`${ifInterrupted}-${step}`, new AbortController()];
          let [stepsLeft, runs] = [step, 0];
          const count = (): void => {
            if (--stepsLeft !== 0) return;
            if (how === "closed") client.close();
            else cancel.abort();
          };
          const request = connectionOf(client).request.bind(connectionOf(client));
          t.mock.method(connectionOf(client), "request", (...call: Parameters<typeof request>) => {
            queueMicrotask(count);
            return request(...call).finally(count);
          });
          await Promise.allSettled([
            client.once(key, () => runs++, { ifInterrupted, keepSeconds, signal: cancel.signal }),
          ]);
          isStopped = stepsLeft <= 0;
          await eventually(`${key} is recorded ${runs} times`, async () => (await other.get(key)).count === runs);
        }
      }
    });
  }
}

test("a cancelled once stops trying to record its job after the request timeout", async () => {
  await using testbed = await Testbed.start(inMemory);
  const [client, cancel] = [testbed.client(), new AbortController()];
  const job = (): void => {
    Object.assign(client.connection, { requestTimeoutMs: 10 });
    testbed.route.hold();
    cancel.abort(new Error("enough"));
  };
  await assert.rejects(client.once("k", job, { ifInterrupted: "rerun", signal: cancel.signal }), /enough/);
  testbed.route.release();
});

test("closing an authenticated client completes a pending lock release and removes its waiter", async () => {
  await using testbed = await Testbed.start(inMemory);
  const { auth } = testbed.client();
  await auth.addUser("root", "secret");
  await auth.grantRole("root", "root");
  await auth.enable();
  const credentials = { user: "root", password: "secret" };
  const [client, other] = [testbed.client({ credentials }), testbed.client({ credentials })];
  const queued = async () => (await other.get("name/", { prefix: true })).count;
  const lock = await client.lock("name", { ttlSeconds: 900 });
  const waiting = client.lock("name", { ttlSeconds: 900 });
  await eventually("both are queued", async () => (await queued()) === 2);
  const ended = Promise.allSettled([lock.release(), waiting]);
  client.close();
  await ended;
  await eventually("the queue is empty", async () => (await queued()) === 0);
});
