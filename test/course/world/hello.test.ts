// Tests how the simulation handles messages to a replica that has not sent hello yet.
import assert from "node:assert/strict";
import { test } from "node:test";
import { replicaIds } from "../../../src/course/protocol.ts";
import { event, Play } from "./play.ts";

const LATE = "0003";

test("a message sent before the receiver's hello is dropped, and the receiver counts as crashed", () => {
  const play = withoutHelloOf([LATE]);
  assert.deepEqual(play.send("0000", "FFFF"), ["0001", "0002", "0004"]);
  assert.equal(play.statistics().died, 1);
  assert.deepEqual(play.accused("message-before-hello"), [LATE]);
  play.hello(LATE);
  assert.deepEqual(play.packetsTo(LATE), []);
});

test("a replica marked dead for a late hello exchanges peer messages, but clients and events skip it", () => {
  const play = withoutHelloOf([LATE], { requests: 300, events: [event("kill_leader", 1)] });
  play.send("0000", LATE);
  play.hello(LATE);
  assert.deepEqual(play.send("0000", LATE, { leader: LATE }), [LATE]);
  assert.deepEqual(play.send(LATE, "0000", { leader: LATE }), ["0000"]);
  play.until(30);
  assert.deepEqual(play.requestsTo(LATE), []);
  assert.deepEqual(play.killed, []);
  assert.equal(play.statistics().died, 1);
});

test("a message that the network drops before the receiver's hello does not count as a crash", () => {
  const play = withoutHelloOf([LATE], { drops: 1 });
  play.send("0000", LATE);
  assert.equal(play.statistics().died, 0);
});

test("a client request sent before the replica's hello is dropped and not retried", () => {
  const play = withoutHelloOf([LATE], { requests: 300 });
  play.until(30);
  assert.deepEqual(play.accused("message-before-hello"), [LATE]);
  assert.equal(play.requestsTo(LATE).length, 0);
  assert.equal(play.statistics().unansweredPuts, 300);
});

test("a late hello causes only a warning if nothing was sent to the replica before it", () => {
  const play = withoutHelloOf([LATE]);
  play.until(1);
  play.hello(LATE);
  assert.deepEqual(play.codes(), ["late-hello"]);
  assert.equal(play.statistics().died, 0);
});

test("when no replica says hello the run ends as soon as clients have tried them all", () => {
  const play = withoutHelloOf(replicaIds(5), { requests: 300 });
  play.until(2);
  assert.ok(play.finished);
  assert.equal(play.statistics().died, 5);
  assert.deepEqual(play.accused("never-said-hello"), replicaIds(5));
  assert.ok(play.codes().includes("no-replica-left"));
});

test("a replica that never sends hello is reported at the end of the run", () => {
  const play = withoutHelloOf([LATE]);
  play.until(31.9);
  assert.deepEqual(play.codes(), []);
  play.until(32);
  assert.ok(play.finished);
  assert.equal(play.statistics().died, 1);
  assert.deepEqual(play.accused("never-said-hello"), [LATE]);
});

test("lenient mode holds messages until the hello, and warns", () => {
  const play = withoutHelloOf([LATE], {}, { strict: false });
  assert.deepEqual(play.send("0000", "FFFF"), ["0001", "0002", "0004"]);
  assert.equal(play.statistics().died, 0);
  assert.deepEqual(play.codes(), ["message-before-hello"]);
  play.hello(LATE);
  assert.deepEqual(play.packetsTo(LATE), ["packet"]);
});

test("in lenient mode, the run lasts its full duration even if no replica sends hello", () => {
  const play = withoutHelloOf(replicaIds(5), { requests: 30 }, { strict: false });
  play.until(31.9);
  assert.ok(!play.finished);
  play.until(32);
  assert.ok(play.finished);
  assert.equal(play.statistics().unansweredPuts, 30);
  assert.deepEqual(play.accused("never-said-hello"), replicaIds(5));
});

function withoutHelloOf(silent: readonly string[], settings: object = {}, { strict = true } = {}): Play {
  const play = new Play(settings, { strict });
  for (const id of replicaIds(5)) if (!silent.includes(id)) play.hello(id);
  return play;
}
