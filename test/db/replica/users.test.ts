// Tests permission checks while some members have not yet applied the latest auth changes.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { AuthChange, Principal } from "../../../src/db/auth/index.ts";
import type { MemberCommand, ProposalOutcome } from "../../../src/db/replica/index.ts";
import type { Cluster, Host } from "./cluster.ts";
import { bytes, followerOf, leaderOf, put, resultOf, started, valueAt } from "./scenario.ts";

const USERS: readonly AuthChange[] = [
  ...["root", "ann"].map((user): AuthChange => ({ type: "user-add", user, passwordHash: "a hash" })),
  { type: "role-add", role: "writer" },
  {
    type: "role-grant",
    role: "writer",
    permission: { type: "readwrite", key: bytes("k"), rangeEnd: new Uint8Array(0) },
  },
  { type: "user-grant", user: "root", role: "root" },
  { type: "user-grant", user: "ann", role: "writer" },
  { type: "enable", tokenKey: bytes("a key") },
];

function change(cluster: Cluster, host: Host, changed: AuthChange): void {
  assert.deepEqual(resultOf(cluster.propose(host, { type: "auth", change: changed, by: "cluster" })), { type: "auth" });
}

/** Changes that remove ann's write access, each with the expected reason for rejecting her writes. */
const LOSSES: readonly (readonly [loss: AuthChange, refused: string])[] = [
  [{ type: "user-revoke", user: "ann", role: "writer" }, "permission-denied"],
  [{ type: "role-delete", role: "writer" }, "permission-denied"],
  [{ type: "user-password", user: "ann", passwordHash: "another hash" }, "principal-stale"],
  [{ type: "user-delete", user: "ann" }, "principal-stale"],
];

for (const [loss, refused] of LOSSES) {
  test(`after ${loss.type}, the user's write is rejected even if it is proposed through a lagging member`, () => {
    const cluster = started();
    const [leader, follower] = [leaderOf(cluster), followerOf(cluster)];
    for (const each of USERS) change(cluster, leader, each);
    cluster.converge();
    const by: Principal = { name: "ann", since: follower.replica.auth.user("ann")?.since ?? 0 };
    assert.ok(!("refused" in resultOf(cluster.propose(follower, { ...put("k", "allowed"), by }))));

    cluster.cutOff(follower.id);
    change(cluster, leader, loss);
    cluster.heal();
    const late = { ...put("k", "too late"), by };
    assert.equal(
      follower.replica.auth.checkAuthorization(late),
      undefined,
      "the follower has not applied the change yet",
    );
    assert.deepEqual(resultOf(cluster.propose(follower, late)), { refused });
    cluster.converge();
    assert.deepEqual(
      [leader, follower].map((host) => valueAt(host, "k")),
      ["allowed", "allowed"],
    );
  });
}

/** Commands that require the root role. */
const ROOT_WORK: readonly MemberCommand[] = [
  { type: "alarm", action: "activate", alarm: { memberId: 1n, type: "nospace" } },
  { type: "member-add", id: 9n, peerUrls: ["http://peer-9"], isLearner: true },
  { type: "member-remove", id: 1n },
  { type: "member-update", id: 1n, peerUrls: ["http://other"] },
];

/** A cluster in which ben, too, has the role root. */
function withSecondRoot(): { readonly cluster: Cluster; readonly leader: Host; readonly ben: Principal } {
  const cluster = started();
  const leader = leaderOf(cluster);
  for (const each of USERS) change(cluster, leader, each);
  change(cluster, leader, { type: "user-add", user: "ben", passwordHash: "a hash" });
  change(cluster, leader, { type: "user-grant", user: "ben", role: "root" });
  cluster.converge();
  return { cluster, leader, ben: { name: "ben", since: leader.replica.auth.user("ben")?.since ?? 0 } };
}

const LOST: AuthChange = { type: "user-revoke", user: "ben", role: "root" };

test("a user who lost the root role cannot change members or alarms, even through a lagging member", () => {
  const { cluster, leader, ben } = withSecondRoot();
  const follower = followerOf(cluster);
  const members = leader.replica.members();
  cluster.cutOff(follower.id);
  change(cluster, leader, LOST);
  cluster.heal();
  assert.equal(follower.replica.auth.refusalUnlessRoot(ben), undefined, "the follower has not applied the change");
  for (const command of ROOT_WORK)
    assert.deepEqual(resultOf(cluster.propose(follower, { ...command, by: ben })), { refused: "permission-denied" });
  cluster.converge();
  for (const { replica } of cluster.up) {
    assert.deepEqual(replica.members(), members);
    assert.deepEqual(replica.alarms(), []);
  }
});

test("a membership change is rejected while the leader has an unapplied auth change", () => {
  const { cluster, leader, ben } = withSecondRoot();
  const outcomes: ProposalOutcome[] = [];
  const propose = (command: MemberCommand): void =>
    leader.turn((replica, now) => {
      const proposed = replica.propose(command, now);
      assert.ok("id" in proposed);
      leader.waiting.proposals.set(proposed.id, (outcome) => void outcomes.push(outcome));
    });
  propose({ type: "auth", change: LOST, by: "cluster" });
  propose({ type: "member-remove", id: followerOf(cluster).id, by: ben });
  cluster.until(() => outcomes.length === 2, { what: "both outcomes" });
  assert.deepEqual(outcomes.map((outcome) => (outcome.type === "refused" ? outcome.reason : outcome.type)).sort(), [
    "applied",
    "change-in-progress",
  ]);
  cluster.converge();
  assert.equal(leader.replica.voters().length, 3);
  const removal = { type: "member-remove", id: followerOf(cluster).id } as const;
  const root: Principal = { name: "root", since: leader.replica.auth.user("root")?.since ?? 0 };
  assert.ok(!("refused" in resultOf(cluster.propose(leader, { ...removal, by: root }))));
});

test("a member that restarts without a quorum has every auth change that it acknowledged", () => {
  const rotation = { type: "rotate-token-key", tokenKey: bytes("another key") } as const;
  for (const [at, last] of [[], [rotation], ...LOSSES.map(([loss]) => [loss])].entries()) {
    const cluster = started();
    const host = at % 2 === 0 ? leaderOf(cluster) : followerOf(cluster);
    for (const each of [...USERS, ...last]) change(cluster, host, each);
    const { revision } = host.replica.auth;
    for (const each of cluster.up) each.crash();
    host.start();
    cluster.run(200);
    assert.deepEqual([host.replica.auth.isEnabled, host.replica.auth.revision], [true, revision]);
  }
});
