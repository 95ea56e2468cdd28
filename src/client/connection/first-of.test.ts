import assert from "node:assert/strict";
import test from "node:test";
import { firstOf, type Try } from "./first-of.ts";

const never = new AbortController().signal;
const result = () => ({
  isDestroyed: false,
  destroy() {
    this.isDestroyed = true;
  },
});

test("the next try begins as soon as the last one has failed, and the first result wins", async () => {
  const won = result();
  const tries: Try<typeof won>[] = [() => Promise.reject(new Error("refused")), async () => won];
  assert.equal(await firstOf(tries, { delayMs: 1e9, signal: never }), won);
  assert.equal(won.isDestroyed, false);
});

test("beside a try that hangs the next one begins after the delay; the one that hangs is aborted, and a late result destroyed", async () => {
  const late = result();
  const hanging: Try<typeof late> = (signal) =>
    new Promise((resolve) => signal.addEventListener("abort", () => resolve(late), { once: true }));
  const won = result();
  assert.equal(await firstOf([hanging, async () => won], { delayMs: 1, signal: never }), won);
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual([won.isDestroyed, late.isDestroyed], [false, true]);
});

test("when all have failed, or there is no more time, the errors stand at their tries' places", async () => {
  const failing =
    (text: string): Try<ReturnType<typeof result>> =>
    () =>
      Promise.reject(new Error(text));
  const textsOf = (error: unknown): unknown[] => (error as AggregateError).errors.map((one) => one?.message);
  await firstOf([failing("a"), failing("b")], { delayMs: 1, signal: never }).catch((error: unknown) => {
    assert.deepEqual(textsOf(error), ["a", "b"]);
  });
  const hanging: Try<ReturnType<typeof result>> = () => new Promise(() => {});
  const over = new AbortController();
  const last: Try<ReturnType<typeof result>> = async () => {
    setImmediate(() => over.abort());
    throw new Error("c");
  };
  await firstOf([hanging, last], { delayMs: 1, signal: over.signal }).catch((error: unknown) => {
    assert.deepEqual(textsOf(error), [undefined, "c"]);
  });
});
