import assert from "node:assert/strict";
import test from "node:test";
import { Prng } from "../../base/index.ts";
import { Liveness, type Owed } from "./liveness.ts";

const options = { pingAfterMs: 300, silentAfterMs: 500 };

test("Liveness pings after a response is pending for 300 ms, and reports silence 500 ms later", () => {
  const liveness = new Liveness(options, 0);
  liveness.began(1000);
  assert.deepEqual(liveness.judge(1200, "answers"), { verdict: "fine", againMs: 100 });
  assert.deepEqual(liveness.judge(1300, "answers"), { verdict: "ping", againMs: 500 });
  assert.equal(liveness.judge(1799, "answers").verdict, "fine");
  assert.equal(liveness.judge(1800, "answers").verdict, "silent");
});

test("Liveness pings a slow server again only after a response or 5 s, to obey etcd's keepalive policy", () => {
  const liveness = new Liveness(options, 0);
  assert.equal(liveness.judge(300, "answers").verdict, "ping");
  liveness.received(310, { isAnswer: false });
  assert.deepEqual(liveness.judge(700, "answers"), { verdict: "fine", againMs: 4610 });
  assert.equal(liveness.judge(5310, "answers").verdict, "ping");
  liveness.received(5320, { isAnswer: true });
  assert.equal(liveness.judge(5620, "answers").verdict, "ping");
});

test("Liveness pings every 6 s, with a longer timeout, when only watches are open", () => {
  const liveness = new Liveness(options, 0);
  assert.deepEqual(liveness.judge(300, "events"), { verdict: "fine", againMs: 5700 });
  assert.equal(liveness.judge(6000, "events").verdict, "ping");
  assert.equal(liveness.judge(7999, "events").verdict, "fine");
  assert.equal(liveness.judge(8000, "events").verdict, "silent");
});

test("Liveness pings early for a new watch, but keeps the longer timeout of existing watches", () => {
  const liveness = new Liveness(options, 0);
  assert.equal(liveness.began(1000, "start"), 300);
  assert.equal(liveness.judge(1300, "events").verdict, "ping");
  assert.equal(liveness.judge(3299, "events").verdict, "fine");
  assert.equal(liveness.judge(3300, "events").verdict, "silent");
});

test("Liveness allows a new call to trigger one extra ping between two responses", () => {
  const liveness = new Liveness(options, 0);
  assert.equal(liveness.judge(6000, "events").verdict, "ping");
  liveness.received(6000, { isAnswer: false });
  liveness.began(6100);
  assert.equal(liveness.judge(6400, "answers").verdict, "ping");
  liveness.received(6400, { isAnswer: false });
  liveness.began(6500);
  assert.deepEqual(liveness.judge(6800, "answers"), { verdict: "fine", againMs: 4600 });
});

test("new and cancelled calls do not postpone a liveness ping or its timeout", () => {
  const liveness = new Liveness(options, 0);
  assert.equal(liveness.began(1000), 300);
  assert.equal(liveness.began(1200), 100);
  assert.equal(liveness.judge(1300, "nothing").verdict, "ping");
  liveness.began(1700);
  assert.equal(liveness.judge(1800, "nothing").verdict, "silent");
});

test("Liveness does not ping an idle connection", () => {
  const liveness = new Liveness(options, 0);
  liveness.began(1000);
  liveness.received(1001, { isAnswer: true });
  assert.deepEqual(liveness.judge(60_000, "nothing"), { verdict: "fine", againMs: Number.POSITIVE_INFINITY });
});

test("Liveness does not repeat an unacknowledged ping, and applies the usual timeout", () => {
  const liveness = new Liveness(options, 0);
  assert.ok(liveness.takePing(1000, "nothing"));
  liveness.received(1000, { isAnswer: false, isPingPending: true });
  assert.deepEqual(liveness.judge(1300, "answers"), { verdict: "fine", againMs: 500 });
  assert.equal(liveness.judge(1800, "answers").verdict, "silent");
});

test("no sequence of calls, cancellations and probes gets more than one gRPC keepalive strike", () => {
  for (let seed = 1; seed <= 200; seed++) {
    const random = new Prng(seed);
    const liveness = new Liveness(options, 0);
    const server = { hasAnswered: true, pingedMs: 0, pings: 0, strikes: 0 };
    let open: Owed = "nothing";
    for (let nowMs = 0; nowMs < 300_000; nowMs += random.pick([1, 100, 400, 3000])) {
      const event = random.pick(["call", "watch", "cancel", "answer", "prove", "judge", "judge"] as const);
      if (event === "call" || event === "watch") {
        open = event === "call" ? "answers" : "events";
        liveness.began(nowMs, event === "call" ? "answers" : "start");
      } else if (event === "cancel") open = "nothing";
      else if (event === "answer") {
        server.hasAnswered = true;
        liveness.received(nowMs, { isAnswer: true });
      } else if (event === "prove" ? liveness.takePing(nowMs, open) : liveness.judge(nowMs, open).verdict === "ping") {
        const pauseMs = open === "nothing" ? 7_200_000 : 5000;
        server.strikes = server.hasAnswered ? 0 : server.strikes + Number(nowMs - server.pingedMs < pauseMs);
        assert.ok(server.strikes <= 1, `seed ${seed}, at ${nowMs} ms`);
        Object.assign(server, { hasAnswered: false, pingedMs: nowMs, pings: server.pings + 1 });
        liveness.received(nowMs, { isAnswer: false });
      }
    }
    assert.ok(server.pings > 10, `seed ${seed}`);
  }
});
