import assert from "node:assert/strict";
import { test } from "node:test";
import { SilenceWatch } from "./silence-watch.ts";

/** Counts pings until the connection is declared dead. `written` returns the bytes written before each ping. */
function pingsUntilDead(watch: SilenceWatch, written: (ping: number) => number): number {
  let pings = 0;
  while (!watch.isDead) watch.recordPing(written(++pings));
  return pings;
}

test("an unresponsive peer connection is declared dead at the sixth ping, regardless of outgoing traffic", () => {
  const [idle, busy] = [() => 0, (ping: number) => ping * 1_000_000];
  assert.equal(pingsUntilDead(new SilenceWatch(4), idle), 6);
  assert.equal(pingsUntilDead(new SilenceWatch(4), busy), 6);
  assert.equal(pingsUntilDead(new SilenceWatch(3), idle), 6);
});

test("a version 3 peer's ping timeout is extended, up to a limit, for the bytes queued before the ping", () => {
  const [entry, window] = [() => 1_400_000, () => 16_000_000];
  assert.equal(pingsUntilDead(new SilenceWatch(3), entry), 48);
  assert.equal(pingsUntilDead(new SilenceWatch(3), window), 66);
  const watch = new SilenceWatch(3);
  watch.recordPing(entry());
  watch.heard();
  watch.recordPong();
  assert.equal(pingsUntilDead(watch, entry), 6);
});
