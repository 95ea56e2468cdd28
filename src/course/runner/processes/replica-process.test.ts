import assert from "node:assert/strict";
import { test } from "node:test";
import { ReplicaProcess } from "./replica-process.ts";

test("a datagram that the socket refuses is reported", async (t) => {
  const { promise, resolve } = Promise.withResolvers<readonly [string, number]>();
  const replica = await ReplicaProcess.open({
    id: "0000",
    others: [],
    command: { program: "true", args: [], text: "true" },
    directory: ".",
    environment: {},
    listener: { datagram() {}, output() {}, died() {}, sendFailed: ({ message }, bytes) => resolve([message, bytes]) },
  });
  t.after(() => replica.close());
  replica.learnPort(replica.localPort);
  replica.send(Buffer.alloc(70_000));
  const [message, bytes] = await promise;
  assert.match(message, /EMSGSIZE/);
  assert.equal(bytes, 70_000);
});
