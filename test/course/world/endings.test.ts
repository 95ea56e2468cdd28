// Tests how the simulation handles replica exits and the end of a run.
import assert from "node:assert/strict";
import { test } from "node:test";
import { replicaIds } from "../../../src/course/protocol.ts";
import { event, Play, started } from "./play.ts";

test("an unexpected replica exit counts as a crash", () => {
  const play = started({});
  play.world.exited("0001", "exit status 1", play.now);
  assert.equal(play.statistics().died, 1);
  assert.ok(play.codes().includes("died"));
});

test("the exit of a replica that the runner killed does not count as a crash", () => {
  const play = started({ events: [event("kill", 1, { replica: "0001" })] });
  play.until(1.5);
  play.world.exited("0001", "SIGTERM", play.now);
  assert.equal(play.statistics().died, 0);
  assert.equal(play.statistics().killed, 1);
});

test("the run ends when no replica is running", () => {
  const play = started({});
  for (const id of replicaIds(5)) play.world.exited(id, "SIGSEGV", play.now);
  play.drain();
  assert.ok(play.finished);
  assert.ok(play.codes().includes("no-replica-left"));
});

test("the run ends at start_wait + lifetime + end_wait", () => {
  const play = started({});
  play.advance(36_990 - play.now);
  assert.ok(!play.finished);
  play.advance(10);
  assert.ok(play.finished);
});

test("a run that ends before the clients start reports no missing hello", () => {
  const play = new Play({});
  for (const id of replicaIds(5).slice(1)) play.world.exited(id, "SIGSEGV", play.now);
  play.world.exited("0000", "SIGSEGV", play.now);
  play.drain();
  assert.ok(play.finished);
  assert.deepEqual(play.accused("never-said-hello"), []);
  assert.equal(play.statistics().died, 5);
});
