// Tests the simulated clients' requests and response checks, by feeding the simulation one datagram at a time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { replicaIds } from "../../../src/course/protocol.ts";
import { other, Play, started } from "./play.ts";

test("a course client sends its first request to a random live replica, with an unknown leader", () => {
  const play = started({ requests: 1 });
  const request = play.nextRequest();
  assert.equal(request.leader, "FFFF");
  assert.ok(replicaIds(5).includes(request.dst));
  assert.match(request.MID, /^[A-Z0-9]{16}$/);
});

test("a course client sends its next request to the leader named in the last response", () => {
  const play = started({ requests: 40 });
  const first = play.nextRequest();
  play.answer(first, { type: "ok", leader: "0003" });
  const next = play.nextRequestOf(first.src);
  assert.equal(next.leader, "0003");
  assert.equal(next.dst, "0003");
});

test("a request's latency begins when the host sends it", () => {
  const play = started({ requests: 1 });
  const dueAt = play.world.nextDeadline();
  play.world.advance(dueAt);
  const [effect] = play.world.takeEffects();
  assert.ok(effect?.type === "request");
  effect.onSend?.(dueAt + 2);
  play.now = dueAt + 3;
  play.answer(effect.message, { type: "ok" });
  const { hopLatency, endToEndLatency } = play.statistics();
  assert.deepEqual([hopLatency.median, endToEndLatency.median], [1, 1]);
});

test("a request's latency includes its wait for a replica's hello", () => {
  const play = new Play({ requests: 1 }, { strict: false });
  play.advance(6000);
  for (const id of replicaIds(5)) play.world.fleet.markReady(id);
  const [effect] = play.world.takeEffects();
  assert.ok(effect?.type === "request");
  effect.onSend?.(play.now);
  play.answer(effect.message, { type: "ok" });
  assert.equal(play.statistics().hopLatency.median, 1000);
});

test("a course client follows a redirect immediately, with a new MID", () => {
  const play = started({ requests: 1 });
  const first = play.nextRequest();
  const retry = play.answer(first, { type: "redirect", leader: other(first.dst) });
  assert.ok(retry !== undefined);
  assert.equal(retry.dst, other(first.dst));
  assert.notEqual(retry.MID, first.MID);
  assert.equal(play.statistics().redirects, 1);
  assert.equal(play.statistics().putFailures, 0);
});

test("a course client retries at a random live replica after a redirect to FFFF", () => {
  const play = started({ requests: 1 });
  const retry = play.answer(play.nextRequest(), { type: "redirect", leader: "FFFF" });
  assert.ok(retry !== undefined && replicaIds(5).includes(retry.dst));
});

test("a course client counts a fail response and retries the request", () => {
  const play = started({ requests: 1 });
  const retry = play.answer(play.nextRequest(), { type: "fail" });
  assert.ok(retry !== undefined);
  assert.equal(play.statistics().putFailures, 1);
});

test("a course client counts a response to an already redirected MID as incorrect", () => {
  const play = started({ requests: 1 });
  const first = play.nextRequest();
  play.answer(first, { type: "redirect" });
  play.answer(first, { type: "ok" });
  assert.equal(play.statistics().incorrect, 1);
});

test("a course client counts a second response to a completed MID as a duplicate", () => {
  const play = started({ requests: 1 });
  const first = play.nextRequest();
  play.answer(first, { type: "ok" });
  play.answer(first, { type: "ok" });
  assert.equal(play.statistics().duplicates, 1);
  assert.equal(play.statistics().incorrect, 0);
  assert.equal(play.statistics().hopLatency.count, 1);
});

test("a course client accepts a response from any replica", () => {
  const play = started({ requests: 1 });
  const first = play.nextRequest();
  play.answer(first, { type: "ok", src: other(first.dst) });
  assert.equal(play.statistics().unansweredPuts, 0);
  assert.equal(play.statistics().incorrect, 0);
});

test("a response with an unknown MID counts as incorrect", () => {
  const play = started({ requests: 1 });
  play.answer({ ...play.nextRequest(), MID: "XXXXXXXXXXXXXXXX" }, { type: "ok" });
  assert.equal(play.statistics().incorrect, 1);
});

test("a course client reads only keys for which it has an acknowledged put", () => {
  const play = started({ requests: 200, mix: 0.5 });
  const stored = new Map<string, string>();
  for (let count = 0; count < 200; count++) {
    const request = play.nextRequest();
    const name = `${request.src}/${request.key}`;
    if (request.type === "get") assert.ok(stored.has(name));
    else stored.set(name, request.value);
    play.answer(request, { type: "ok", ...(request.type === "get" && { value: stored.get(name) }) });
  }
  assert.equal(play.statistics().incorrect, 0);
  assert.ok(play.statistics().getsNotGenerated > 0);
});

test("a course client replaces a get with a put if it has no key to read", () => {
  const play = started({ requests: 1, mix: 1 });
  assert.equal(play.nextRequest().type, "put");
  assert.equal(play.statistics().getsNotGenerated, 1);
  assert.equal(play.statistics().puts, 1);
  assert.equal(play.statistics().gets, 0);
});

test("course clients measure both per-hop and end-to-end latency", () => {
  const play = started({ requests: 1 });
  const first = play.nextRequest();
  play.now += 10;
  const retry = play.answer(first, { type: "redirect" });
  assert.ok(retry !== undefined);
  play.now += 30;
  play.answer(retry, { type: "ok" });
  const { hopLatency, endToEndLatency } = play.statistics();
  assert.equal(hopLatency.count, 2);
  assert.equal(Math.round(hopLatency.median ?? 0), 20);
  assert.equal(endToEndLatency.count, 1);
  assert.equal(Math.round(endToEndLatency.median ?? 0), 40);
});
