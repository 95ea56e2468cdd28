// Leaving the client's iterators, and compactions that overtake them.
import assert from "node:assert/strict";
import { type Client, CompactedError, op } from "../../../src/client/index.ts";
import { testOnStage } from "./stage.ts";

const ITERATORS: Record<string, (client: Client) => AsyncGenerator<unknown, void>> = {
  watch: (client) => client.watch("key")[Symbol.asyncIterator](),
  observe: (client) => client.observe("election"),
  list: (client) => client.list("key"),
  history: (client) => client.history("key"),
  snapshot: (client) => client.maintenance.snapshot(),
};

for (const [name, iterate] of Object.entries(ITERATORS))
  testOnStage(`return and throw end the iterator of ${name} while it waits`, async (stage) => {
    const program = stage.program();
    await program.client.put("key", "1");
    program.cutOff();
    for (const leave of [
      (iterator: AsyncGenerator) => iterator.return(undefined),
      (iterator: AsyncGenerator) => assert.rejects(iterator.throw(new RangeError()), RangeError),
    ]) {
      const iterator = iterate(program.client);
      const next = iterator.next();
      await stage.sleep(50);
      assert((await stage.timeOf(leave(iterator))) < 1);
      assert.deepEqual(await next, { done: true, value: undefined });
    }
  });

testOnStage("cancelling a stream of a watcher removes the watch from the member", async (stage) => {
  const watcher = stage.program().client.watch("key");
  await watcher.ready();
  const reader = ReadableStream.from(watcher).getReader();
  const read = reader.read();
  assert.equal(stage.member.watchable.metrics().watchers, 1);
  await reader.cancel();
  assert.equal((await read).done, true);
  await stage.until(() => stage.member.watchable.metrics().watchers === 0);
});

testOnStage("history and list explain that a compaction has overtaken them", async (stage) => {
  const program = stage.program();
  const value = "x".repeat(100_000);
  for (let at = 0; at < 100; at++) await stage.other.txn({ do: [op.put(`keys/${at}`, value)] }).commit();
  const [history, list] = [program.client.history("keys/", { prefix: true }), program.client.list("keys/")];
  await Promise.all([history.next(), list.next()]);
  await stage.compactBehind(program);
  const overtaken = { code: "out-of-range", advice: /compaction has overtaken/ };
  await assert.rejects(Array.fromAsync(history), { ...overtaken, name: CompactedError.name });
  await assert.rejects(Array.fromAsync(list), overtaken);
});
