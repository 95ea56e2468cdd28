// Tests a config's kill, restart and partition events, by feeding the simulation one datagram at a time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { replicaIds } from "../../../src/course/protocol.ts";
import { event, type Play, started } from "./play.ts";

test("kill_leader kills the most recently named leader, or no replica if the leader is unknown", () => {
  const play = started({ events: [event("kill_leader", 1), event("kill_leader", 2)] });
  play.send("0000", "0001", { leader: "0002" });
  play.until(1.5);
  assert.deepEqual(play.killed, ["0002"]);
  play.send("0000", "0001", { leader: "FFFF" });
  play.until(2.5);
  assert.deepEqual(play.killed, ["0002"]);
  assert.ok(play.codes().includes("nothing-to-kill"));
});

test("kill_non_leader never kills the leader", () => {
  const events = [1, 2, 3, 4].map((time) => event("kill_non_leader", time));
  const play = started({ events });
  play.send("0000", "0001", { leader: "0002" });
  play.until(4.5);
  assert.deepEqual(play.killed.toSorted(), ["0000", "0001", "0003", "0004"]);
});

test("a killed replica exchanges no messages and receives no client requests", () => {
  const play = started({ requests: 100, events: [event("kill", 0, { replica: "0002" })] });
  play.until(0);
  assert.deepEqual(play.send("0000", "FFFF"), ["0001", "0003", "0004"]);
  assert.deepEqual(play.send("0002", "FFFF"), []);
  assert.equal(play.statistics().totalMessages, 4);
  for (let count = 0; count < 99; count++) assert.notEqual(play.nextRequest().dst, "0002");
});

test("part_easy keeps the leader in the majority, and delivers messages within each side", () => {
  for (const leader of replicaIds(5)) {
    const play = started({ events: [event("part_easy", 1)] });
    play.send(leader, "0000", { leader });
    play.until(1.5);
    const side = [leader, ...play.send(leader, "FFFF")];
    assert.equal(side.length, 3);
    const minority = replicaIds(5).filter((id) => !side.includes(id));
    assert.deepEqual(play.send(minority[0] ?? "", "FFFF"), minority.slice(1));
  }
});

test("during a partition, the simulator identifies the leader only from the majority's messages", () => {
  const play = started({ events: [event("part_easy", 1), event("kill_leader", 2)] });
  play.send("0001", "0000", { leader: "0001" });
  play.until(1.5);
  const majority = ["0001", ...play.send("0001", "FFFF", { leader: "0001" })];
  const outsider = replicaIds(5).find((id) => !majority.includes(id)) ?? "";
  play.send(outsider, "FFFF", { leader: outsider });
  play.until(2.5);
  assert.deepEqual(play.killed, ["0001"]);
});

test("part_hard resets the known leader, and part_end heals the partition", () => {
  const play = started({
    requests: 1,
    events: [event("part_hard", 1), event("kill_leader", 2), event("part_end", 3)],
  });
  play.send("0001", "0000", { leader: "0001" });
  play.until(2.5);
  assert.deepEqual(play.killed, []);
  play.until(3.5);
  assert.equal(play.send("0001", "FFFF").length, 4);
});

test("part_oneway drops messages in only one direction", () => {
  const play = started({ events: [event("part_oneway", 1, { from: "0000", to: ["0001", "0002"] })] });
  play.until(1.5);
  assert.deepEqual(play.send("0000", "FFFF"), ["0003", "0004"]);
  assert.deepEqual(play.send("0001", "FFFF"), ["0000", "0002", "0003", "0004"]);
});

test("part_oneway to 'others' drops messages from the listed replicas to all remaining replicas", () => {
  const play = started({ events: [event("part_oneway", 1, { from: ["0000", "0001"], to: "others" })] });
  play.until(1.5);
  assert.deepEqual(play.send("0000", "FFFF"), ["0001"]);
  assert.deepEqual(play.send("0004", "0000"), ["0000"]);
});

test("messages to a restarted replica are queued until it sends hello again", () => {
  const play = started({ events: [event("kill", 1, { replica: "0002" }), event("restart", 2)] });
  play.until(2.5);
  assert.deepEqual(play.restarted, ["0002"]);
  assert.deepEqual(play.send("0000", "0002"), []);
  play.hello("0002");
  assert.deepEqual(play.packetsTo("0002"), ["packet"]);
});

test("a request that is scheduled at the same time as kill_leader is lost", () => {
  const play = started({ requests: 300, events: [event("kill_leader", 8)] });
  for (let count = 0; count < 80; count++) play.answer(play.nextRequest(), { type: "ok", leader: "0002" });
  const last = play.nextRequest();
  assert.equal(last.dst, "0002");
  assert.deepEqual(play.killed, ["0002"]);
  assert.equal(play.answer(last, { type: "ok", leader: "0002" }), undefined);
  play.until(32);
  assert.ok(play.statistics().unansweredPuts >= 1);
});

test("scheduled requests are sent in 100 ms batches while idle, or as soon as a datagram arrives", () => {
  const invocations = (play: Play) => play.world.outcome().operations.map(({ invokedAt }) => Math.round(invokedAt));
  const quiet = started({ requests: 500 });
  quiet.until(0.25);
  assert.deepEqual(invocations(quiet), [5000, 5100, 5200, 5200]);
  const busy = started({ requests: 500 });
  busy.until(0.07);
  busy.send("0000", "0001");
  assert.deepEqual(invocations(busy), [5000, 5070]);
});
