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

test("firstOf starts the next attempt immediately after a failure, and returns the first result", async () => {
  const won = result();
  const tries: Try<typeof won>[] = [() => Promise.reject(new Error("refused")), async () => won];
  assert.equal(await firstOf(tries, { delayMs: 1e9, signal: never }), won);
  assert.equal(won.isDestroyed, false);
});

test("firstOf starts another attempt after the delay, aborts the hung attempt, and destroys its late result", async () => {
  const late = result();
  const hanging: Try<typeof late> = (signal) =>
    new Promise((resolve) => signal.addEventListener("abort", () => resolve(late), { once: true }));
  const won = result();
  assert.equal(await firstOf([hanging, async () => won], { delayMs: 1, signal: never }), won);
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual([won.isDestroyed, late.isDestroyed], [false, true]);
});

test("firstOf reports errors in attempt order when all attempts fail or the signal aborts", async () => {
  const failing =
    (text: string): Try<ReturnType<typeof result>> =>
    () =>
      Promise.reject(new Error(text));
  const textsOf = (error: unknown): unknown[] => (error as AggregateError).errors.map((one) => one?.message);
  await assert.rejects(firstOf([failing("a"), failing("b")], { delayMs: 1, signal: never }), (error) => {
    assert.deepEqual(textsOf(error), ["a", "b"]);
    return true;
  });
  const hanging: Try<ReturnType<typeof result>> = () => new Promise(() => {});
  const over = new AbortController();
  const last: Try<ReturnType<typeof result>> = async () => {
    setImmediate(() => over.abort());
    throw new Error("c");
  };
  await assert.rejects(firstOf([hanging, last], { delayMs: 1, signal: over.signal }), (error) => {
    assert.deepEqual(textsOf(error), [undefined, "c"]);
    return true;
  });
});
