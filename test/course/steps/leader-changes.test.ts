// The verdicts of the early steps when leaders change, or are never elected.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { JsonObject } from "../../../src/course/protocol.ts";
import type { Step } from "../../../src/course/steps/index.ts";
import { isOk } from "../../../src/course/steps/step-client.ts";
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
      const { verdict, decidingAttempt: shown, report } = runStep(stepNamed(name), neglectsFollowers, { seed });
      assert.deepEqual([verdict, shown.reachedTest], ["failed", true], report);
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
  const { verdict, decidingAttempt: shown, report } = runStep(stepNamed("heartbeat"), omitsOne, { seed: 1 });
  assert.deepEqual([verdict, shown.reachedTest], ["failed", true], report);
});

test("store is retried if an election loses an unreplicated put", () => {
  const store = stepNamed("store");
  const interrupted: Step = {
    ...store,
    *run(cluster) {
      let isDue = cluster.attempt === 1;
      for (const _ of store.run(cluster)) {
        const get = cluster.client.requests.find((request) => request.type === "get" && isOk(request));
        if (isDue && get !== undefined) {
          cluster.pause([get.to]);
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

test("elect reports that vote requests get no replies, and does not advise adding elections", () => {
  const deaf = filtered(() => ({ receives: () => false, sends: () => true }));
  const { verdict, decidingAttempt: shown } = runStep(stepNamed("elect"), deaf, { seed: 1 });
  assert.equal(verdict, "failed");
  assert.match(shown.observed ?? "", /: \d+ of type `RequestVote`\.$/);
  assert.match(shown.proof ?? "", /^No vote request received a reply/);
  assert.match(shown.otherAdvice ?? "", /already start elections/);
});
