import assert from "node:assert/strict";
import test from "node:test";
import { Semaphore } from "./semaphore.ts";

const never = { onCancel: () => undefined };
const settled = () => new Promise((resolve) => setImmediate(resolve));

test("Semaphore limits concurrency, starts waiters in FIFO order, and releases the permit of a failed task", async () => {
  const semaphore = new Semaphore({ permits: 2 });
  const log: string[] = [];
  const ends = new Map<string, { readonly resolve: () => void; readonly reject: (error: Error) => void }>();
  const runs = ["a", "b", "c", "d"].map((name) =>
    semaphore.runUnlessCancelled(never, () => {
      log.push(name);
      return new Promise((resolve, reject) => ends.set(name, { resolve, reject }));
    }),
  );
  await settled();
  assert.deepEqual(log, ["a", "b"]);
  ends.get("b")?.resolve();
  await settled();
  assert.deepEqual(log, ["a", "b", "c"]);
  ends.get("a")?.reject(new Error("no"));
  await assert.rejects(runs[0] ?? Promise.resolve(), { message: "no" });
  assert.deepEqual(log, ["a", "b", "c", "d"]);
  for (const name of ["c", "d"]) ends.get(name)?.resolve();
  await Promise.all(runs.slice(1));
  await semaphore.runUnlessCancelled(never, async () => void log.push("e"));
  assert.deepEqual(log, ["a", "b", "c", "d", "e"]);
});

test("Semaphore skips a task whose call is cancelled while waiting, without consuming a permit", async () => {
  const semaphore = new Semaphore({ permits: 1 });
  const log: string[] = [];
  let end = (): void => undefined;
  const first = semaphore.runUnlessCancelled(never, () => {
    return new Promise((resolve) => {
      end = resolve;
    });
  });
  let cancel = (): void => undefined;
  const cancellable = {
    onCancel: (listener: () => void) => {
      cancel = listener;
    },
  };
  const second = semaphore.runUnlessCancelled(cancellable, async () => void log.push("second"));
  const third = semaphore.runUnlessCancelled(never, async () => void log.push("third"));
  cancel();
  await second;
  end();
  await Promise.all([first, third]);
  assert.deepEqual(log, ["third"]);
});

test("Semaphore eventually runs all 1000 queued tasks, 16 at a time", async () => {
  const semaphore = new Semaphore({ permits: 16 });
  let begun = 0;
  const tasks = Promise.all(Array.from({ length: 1000 }, () => semaphore.run(async () => begun++)));
  assert.equal(begun, 16);
  assert.deepEqual(
    await tasks,
    Array.from({ length: 1000 }, (_, at) => at),
  );
});
