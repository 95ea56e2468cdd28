// The verdicts of the early steps when leaders change, or are never elected.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { JsonObject } from "../../../src/course/protocol.ts";
import type { Cluster } from "../../../src/course/steps/cluster.ts";
import type { Step } from "../../../src/course/steps/index.ts";
import { ROUND_TRIP_MS } from "../../../src/course/steps/staging/times.ts";
import { planted, type Replicas, runStep, stepNamed } from "./virtual-steps.ts";

interface Filters {
  receives(message: JsonObject): boolean;
  sends(message: JsonObject): boolean;
}

/** Correct replicas that discard some of their incoming or outgoing messages. */
function filtered(filtersOf: (id: string) => Filters): Replicas {
  return () => {
    const { makeReplica, ...host } = planted("paper")();
    return {
      ...host,
      makeReplica(options) {
        const replica = makeReplica(options);
        const { receives, sends } = filtersOf(options.id);
        return {
          start: (now) => replica.start(now),
          tick: (now) => replica.tick(now),
          receive: (message, now) => receives(message) && replica.receive(message, now),
          takeMessages: () => replica.takeMessages().filter((message) => sends(message as JsonObject)),
        };
      },
    };
  };
}

/** A leader contacts all followers after a client's request, but only one follower while it is idle. */
const neglectsFollowers = filtered((id) => {
  let allowed = 0;
  return {
    receives({ type }) {
      if (type === "put") allowed = 4;
      return true;
    },
    sends: ({ entries, dst }) => entries === undefined || allowed-- > 0 || Number(dst) === (Number(id) + 1) % 5,
  };
});

for (const name of ["heartbeat", "stable-leader"]) {
  test(`${name} fails a leader that sends heartbeats to only one follower`, () => {
    for (const seed of [1, 2, 3]) {
      const { verdict, decidingAttempt, report } = runStep(stepNamed(name), neglectsFollowers, { seed });
      assert.deepEqual([verdict, decidingAttempt.reachedTest], ["failed", true], report);
    }
  });
}

test("heartbeat fails a leader that omits one follower from its heartbeats", () => {
  const omitsOne = filtered((id) => {
    let announcedTerm: unknown;
    return {
      receives: () => true,
      sends({ entries, dst, term }) {
        if (entries === undefined || Number(dst) !== (Number(id) + 1) % 5) return true;
        const isFirstOfTerm = term !== announcedTerm;
        announcedTerm = term;
        return isFirstOfTerm;
      },
    };
  });
  const { verdict, decidingAttempt, report } = runStep(stepNamed("heartbeat"), omitsOne, { seed: 1 });
  assert.deepEqual([verdict, decidingAttempt.reachedTest], ["failed", true], report);
});

/** Replica 0000 is always the leader. Every 200 ms, it broadcasts the next put that any replica has received. */
function slowBroadcaster({ sendsHeartbeats }: { sendsHeartbeats: boolean }): Replicas {
  return () => {
    const values: unknown[] = [];
    return {
      tickMs: 200,
      makeReplica({ id }) {
        const outgoing: object[] = [];
        const send = (message: object) => outgoing.push({ src: id, dst: "FFFF", leader: "0000", ...message });
        return {
          start: () => send({ type: "hello" }),
          tick() {
            if (id !== "0000") return;
            if (values.length > 0 || sendsHeartbeats) send({ type: "append", entries: values.splice(0, 1) });
          },
          receive({ type, src, MID, value }) {
            if (type !== "put") return;
            values.push(value);
            send({ type: "ok", dst: src, MID });
          },
          takeMessages: () => outgoing.splice(0),
        };
      },
    };
  };
}

test("heartbeat does not count the replication of the tester's own puts as heartbeats", () => {
  const notesOf = (replicas: Replicas) =>
    runStep(stepNamed("heartbeat"), replicas, { seed: 1 }).decidingAttempt.notes.join();
  assert.match(notesOf(slowBroadcaster({ sendsHeartbeats: false })), /^The idle leader 0000 sent fewer than two/);
  assert.equal(notesOf(slowBroadcaster({ sendsHeartbeats: true })), "");
});

/** Makes another replica the leader. The old leader can still vote, so this also works with only three replicas. */
function* depose(cluster: Cluster, leader: string) {
  yield* cluster.sleep(ROUND_TRIP_MS);
  cluster.intercept(({ from, message }) => (from !== leader || message.type.endsWith("Response") ? "pass" : "lose"));
  yield* cluster.until(() => cluster.traffic.latestLeader(cluster.except(leader)));
  cluster.stopIntercepting();
}

for (const name of ["store", "majority-suffices"]) {
  test(`${name} is retried if an election loses a put that only the leader applied`, () => {
    const step = stepNamed(name);
    const interrupted: Step = {
      ...step,
      *run(cluster) {
        let isDue = cluster.attempt === 1;
        for (const _ of step.run(cluster)) {
          const request = cluster.client.requests.at(-1);
          if (isDue && cluster.reachedTest && request?.type === "get") {
            yield* depose(cluster, request.to);
            isDue = false;
          }
          yield;
        }
      },
    };
    const { verdict, attempts, report } = runStep(interrupted, planted("paper", "only-leader-applies"), { seed: 1 });
    assert.equal(verdict, "passed", report);
    assert.match(attempts[0]?.observed ?? "", /^An election interrupted the leader/);
  });
}

test("elect reports that vote requests get no replies, and does not advise adding elections", () => {
  const deaf = filtered(() => ({ receives: () => false, sends: () => true }));
  const { verdict, decidingAttempt } = runStep(stepNamed("elect"), deaf, { seed: 1 });
  assert.equal(verdict, "failed");
  assert.match(decidingAttempt.observed ?? "", /: \d+ of type `RequestVote`\.$/);
  assert.match(decidingAttempt.proof ?? "", /^No vote request received a reply/);
  assert.match(decidingAttempt.otherAdvice ?? "", /already start elections/);
});
