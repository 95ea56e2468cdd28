// Tests messages that arrive after a restart, a term change or a log compaction. A stale message must not be mistaken
// for a current one, and no request may be applied twice.
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  encodeProposal,
  nodeIdOf,
  type PeerMessage,
  type ProposalOutcome,
  type ProposalsForwarded,
} from "../../../src/db/replica/index.ts";
import type { Cluster, Host } from "./cluster.ts";
import { followerOf, leaderOf, put, requireSameStores, started, valueAt } from "./scenario.ts";

/** Proposes a put at a follower, and intercepts the message to the leader. */
function forward(follower: Host): { id: number; message: ProposalsForwarded; outcomes: ProposalOutcome[] } {
  const proposed = follower.replica.propose(put("own", "1"), follower.now);
  assert.ok("id" in proposed);
  const outcomes: ProposalOutcome[] = [];
  follower.waiting.proposals.set(proposed.id, (outcome) => outcomes.push(outcome));
  const { messages } = follower.replica.takeEffects(follower.now);
  const message = messages.find((one) => one.type === "ProposalsForwarded") ?? assert.fail("nothing is forwarded");
  return { id: proposed.id, message, outcomes };
}

function deliver(host: Host, message: PeerMessage): void {
  host.turn((replica, now) => assert.equal(replica.receive(message, now), undefined));
}

/** Transfers leadership to the member that is neither the leader nor `other`. */
function changeLeader(cluster: Cluster, other: Host): Host {
  const leader = leaderOf(cluster);
  const next = cluster.up.find((host) => host !== leader && host !== other) ?? assert.fail("no third member");
  leader.turn((replica, now) => assert.equal(replica.transferLeadership(next.id, now), "started"));
  cluster.until(() => cluster.leader === next, { what: "the transfer" });
  return next;
}

test("an entry from a member's previous incarnation does not complete a proposal with the same number", () => {
  const cluster = started();
  const follower = followerOf(cluster);
  const { id, message, outcomes } = forward(follower);
  const incarnation = message.incarnation + 1;
  const earlier = encodeProposal({ member: follower.id, incarnation, number: id }, put("earlier", "1"));
  deliver(leaderOf(cluster), { ...message, incarnation, proposals: [earlier] });
  cluster.run(500);
  assert.deepEqual([valueAt(follower, "earlier"), valueAt(follower, "own"), outcomes], ["1", undefined, []]);
});

test("a rejection for a member's previous incarnation does not fail a proposal with the same number", () => {
  const follower = followerOf(started());
  const { id, message } = forward(follower);
  const { from, to, term, batch } = message;
  const outcomesAfterRefusal = (incarnation: number) => {
    const refusals = [{ id, reason: "too-many-requests" }] as const;
    const refusal = { type: "ProposalsRefused", from: to, to: from, term, incarnation, batch, refusals } as const;
    follower.replica.receive(refusal, follower.now);
    return follower.replica.takeEffects(follower.now).outcomes.map(({ type }) => type);
  };
  assert.deepEqual(outcomesAfterRefusal(message.incarnation + 1), []);
  assert.deepEqual(outcomesAfterRefusal(message.incarnation), ["refused"]);
});

test("a lease response for a member's previous incarnation does not complete a request with the same number", () => {
  const cluster = started();
  const follower = followerOf(cluster);
  const id = follower.replica.leaseKeepAlive(5n, follower.now) ?? assert.fail("the request was rejected");
  const asked = follower.replica.takeEffects(follower.now).messages.find((one) => one.type === "LeasesAsked");
  assert.ok(asked !== undefined);
  const answersAfter = (incarnation: number) => {
    const envelope = { from: nodeIdOf(leaderOf(cluster).id), to: nodeIdOf(follower.id), incarnation };
    follower.replica.receive({ type: "LeasesAnswered", ...envelope, answers: [{ id, time: undefined }] }, follower.now);
    return follower.replica.takeEffects(follower.now).leases.length;
  };
  assert.deepEqual([answersAfter(asked.incarnation + 1), answersAfter(asked.incarnation)], [0, 1]);
});

test("a former leader does not reject a delayed duplicate of a proposal that it has appended", () => {
  const cluster = started();
  const [former, follower] = [leaderOf(cluster), followerOf(cluster)];
  const { message } = forward(follower);
  deliver(former, message);
  const next = changeLeader(cluster, follower);
  cluster.run(500);
  deliver(former, { ...message, term: next.replica.term, batch: message.batch + 1, proposals: [] });
  former.replica.receive(message, former.now);
  const types = former.replica.takeEffects(former.now).messages.map(({ type }) => type);
  assert.ok(!types.includes("ProposalsRefused"), "the origin would propose it again");
});

test("a proposal that may be in a new leader's snapshot is reported as indeterminate and is not retried", () => {
  const cluster = started({ limits: { snapshotCount: 20, keepEntries: 2 } });
  const follower = followerOf(cluster);
  const { message, outcomes } = forward(follower);
  cluster.cutOff(follower.id);
  deliver(leaderOf(cluster), message);
  cluster.run(100);
  const next = changeLeader(cluster, follower);
  cluster.run(2000);
  for (let count = 0; count < 100; count++) cluster.propose(next, put("other", `${count}`));
  cluster.run(2000);
  cluster.heal();
  requireSameStores(cluster);
  assert.equal(cluster.snapshotsInstalled, 1);
  assert.deepEqual(
    outcomes.map(({ type }) => type),
    ["indeterminate"],
  );
  assert.equal(follower.replica.watchable.store.revision, 102);
});
