// Regression tests for bugs below the API layer that were fixed in etcd 3.5.23 to 3.5.33; see also
// test/db/api/fixes-of-etcd.test.ts. membership.test.ts covers adding a voter while another voter is down (3.5.30), and
// replica.test.ts covers reads on a paused leader (3.5.28).
import assert from "node:assert/strict";
import { test } from "node:test";
import { followerOf, leaderOf, put, resultOf, started } from "./scenario.ts";

test("3.5.23: a keep-alive for a revoked lease reports that the lease does not exist", () => {
  const cluster = started();
  const leader = leaderOf(cluster);
  resultOf(cluster.propose(leader, { type: "lease-grant", id: 5n, ttlSeconds: 60 }));
  resultOf(cluster.propose(leader, { type: "lease-revoke", id: 5n }));
  for (const host of [leader, followerOf(cluster)]) {
    let answer: string | undefined;
    host.turn((replica, now) => {
      const asked = replica.leaseKeepAlive(5n, now);
      assert.ok(asked !== undefined);
      host.waiting.leases.set(asked, ({ time }) => {
        answer = time === undefined ? "gone" : "renewed";
      });
    });
    cluster.until(() => answer !== undefined, { what: "the keep-alive response" });
    assert.equal(answer, "gone");
  }
});

test("3.5.31: a learner with a new address remains a learner", () => {
  const cluster = started();
  const leader = leaderOf(cluster);
  resultOf(cluster.propose(leader, { type: "member-add", id: 9n, peerUrls: ["http://peer-9"], isLearner: true }));
  resultOf(cluster.propose(leader, { type: "member-update", id: 9n, peerUrls: ["http://new-9"] }));
  const learner = leader.replica.members().find(({ id }) => id === 9n);
  assert.deepEqual([learner?.isLearner, learner?.peerUrls], [true, ["http://new-9"]]);
});

test("3.5.33: the writes of a nested transaction count towards the quota", () => {
  const cluster = started({ limits: { quotaBytes: 50_000 } });
  const nothing = { compare: [], success: [], failure: [] };
  const large = put("k", "x".repeat(60_000));
  const inner = { type: "txn", request: { ...nothing, success: [large] } } as const;
  const outer = { type: "txn", request: { ...nothing, success: [inner] } } as const;
  assert.throws(() => cluster.propose(leaderOf(cluster), outer), /refused: no-space/);
});
