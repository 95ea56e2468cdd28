// A worker thread that uses the client under fake timers, installed before any import as Jest does. The clocks are
// frozen, and no global timer ever fires. `workerData` has the endpoints. A failure terminates the thread with its
// error.

import assert from "node:assert/strict";
import { workerData } from "node:worker_threads";
import { connectionOf } from "../../../src/client/internal/index.ts";

const never = () => ({ ref: never, unref: never });
const nothing = (): void => undefined;
Object.assign(globalThis, {
  setTimeout: never,
  setInterval: never,
  setImmediate: never,
  queueMicrotask: never,
  clearTimeout: nothing,
  clearInterval: nothing,
  performance: { now: () => 0 },
  process: Object.create(process, { nextTick: { value: never } }), // Node's own modules keep the real one
});
Date.now = () => 0;

const { Client, IndeterminateError } = await import("../../../src/client/index.ts");
const { healthy, faulty }: { readonly healthy: string; readonly faulty: string } = workerData;

{
  await using client = new Client({ endpoints: [healthy] });
  // More frames arrive at once than one event loop iteration handles.
  await Promise.all(Array.from({ length: 600 }, (_, at) => client.put(`many/${at}`, "v")));
  assert.equal((await client.get("many/", { prefix: true })).count, 600);

  await using watcher = client.watch("counter");
  await watcher.ready();
  await Promise.all([1, 2, 3, 4].map(() => client.update("counter", (kv) => String(Number(kv?.text ?? 0) + 1))));
  for await (const { events } of watcher) if (events.at(-1)?.kv.text === "4") break;

  const lock = await client.lock("lock");
  const next = client.lock("lock");
  await lock.release();
  await (await next).release();
}
{
  await using client = new Client({ endpoints: [faulty] });
  await client.get("retried after pauses");
  await assert.rejects(client.watch("refused").ready(), { code: "permission-denied" });
  const unanswered = connectionOf(client).request("/etcdserverpb.KV/Put", new Uint8Array(0), {
    kind: "write",
    timeoutMs: 50,
  });
  await assert.rejects(unanswered, IndeterminateError);
}
