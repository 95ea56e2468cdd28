// Tests lease expiry in a small cluster, and the effect of leader changes on a lease's remaining TTL.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Host } from "./cluster.ts";
import { followerOf, leaderOf, put, resultOf, started, valueAt } from "./scenario.ts";

test("a renewed lease survives a leader change, and expires with its keys once renewals stop", () => {
  const cluster = started();
  const leader = leaderOf(cluster);
  const grant = resultOf(cluster.propose(leader, { type: "lease-grant", id: 5n, ttlSeconds: 1 }));
  assert.ok("type" in grant && grant.type === "lease-grant");
  assert.equal(grant.ttlSeconds, 2, "the TTL is raised to outlast an election");
  cluster.propose(leader, put("held", "1", 5n));
  const keepAlive = (host: Host): number | undefined => {
    let found: number | undefined;
    let answered = false;
    host.turn((replica, now) => {
      const asked = replica.leaseKeepAlive(5n, now);
      assert.ok(asked !== undefined);
      host.waiting.leases.set(asked, ({ time }) => {
        answered = true;
        found = time?.remainingSeconds;
      });
    });
    cluster.until(() => answered, { what: "the keep-alive response" });
    return found;
  };
  for (let second = 0; second < 5; second++) {
    assert.equal(keepAlive(second % 2 === 0 ? followerOf(cluster) : leader), 2);
    cluster.run(1500);
  }
  leader.crash();
  const next = cluster.awaitLeader();
  assert.equal(keepAlive(next), 2);
  assert.equal(valueAt(next, "held"), "1");
  cluster.run(6000);
  assert.equal(valueAt(next, "held"), undefined);
  assert.equal(keepAlive(next), undefined);
});

test("a leader renews leases after a leadership transfer that failed", () => {
  const cluster = started();
  const [leader, target] = [leaderOf(cluster), followerOf(cluster)];
  const { term } = leader.replica;
  cluster.propose(leader, { type: "lease-grant", id: 5n, ttlSeconds: 30 });
  cluster.converge();
  target.kill();
  leader.turn((replica, now) => assert.equal(replica.transferLeadership(target.id, now), "started"));
  cluster.run(3000);
  let renewed: number | undefined;
  leader.turn((replica, now) => {
    leader.waiting.leases.set(replica.leaseKeepAlive(5n, now) ?? 0, ({ time }) => {
      renewed = time?.remainingSeconds;
    });
  });
  cluster.run(1000);
  assert.deepEqual([leader.replica.role, leader.replica.term, renewed], ["leader", term, 30]);
});

test("a lease that expires during a CORRUPT alarm is revoked when the alarm is disarmed", () => {
  const cluster = started();
  const leader = leaderOf(cluster);
  const alarm = { type: "alarm", alarm: { memberId: 1n, type: "corrupt" } } as const;
  cluster.propose(leader, { type: "lease-grant", id: 5n, ttlSeconds: 2 });
  cluster.propose(leader, put("lock", "mine", 5n));
  resultOf(cluster.propose(leader, { ...alarm, action: "activate" }));
  cluster.run(5000);
  assert.equal(valueAt(leader, "lock"), "mine");
  resultOf(cluster.propose(leader, { ...alarm, action: "deactivate" }));
  cluster.run(1000);
  assert.equal(valueAt(leader, "lock"), undefined);
  assert.equal(leaderOf(cluster), leader);
});

test("a lease lasts although a revocation of its id was rejected during a CORRUPT alarm, before the grant", () => {
  const cluster = started();
  const leader = leaderOf(cluster);
  const alarm = { type: "alarm", alarm: { memberId: 1n, type: "corrupt" } } as const;
  resultOf(cluster.propose(leader, { ...alarm, action: "activate" }));
  assert.deepEqual(resultOf(cluster.propose(leader, { type: "lease-revoke", id: 5n })), { refused: "corrupt" });
  // These commands are applied together, so the leader has no tick between the end of the alarm and the grant.
  leader.turn((replica, now) => {
    replica.propose({ ...alarm, action: "deactivate" }, now);
    replica.propose({ type: "lease-grant", id: 5n, ttlSeconds: 600 }, now);
    replica.propose(put("lock", "mine", 5n), now);
  });
  cluster.run(5000);
  assert.equal(valueAt(leader, "lock"), "mine");
});

test("after a long process pause, each lease gets a grace period for one renewal", () => {
  const cluster = started({ voters: 1 });
  const host = leaderOf(cluster);
  for (const [id, ttlSeconds] of [
    [5n, 30],
    [6n, 3600],
    [7n, 3600],
  ] as const)
    cluster.propose(host, { type: "lease-grant", id, ttlSeconds });
  const leases = (): readonly bigint[] => host.replica.watchable.store.leases().map(({ id }) => id);
  host.pause(48 * 3_600_000);
  cluster.run(48 * 3_600_000 + 9000);
  assert.deepEqual(leases(), [5n, 6n, 7n]);
  host.turn((replica, now) => void replica.leaseKeepAlive(7n, now));
  cluster.run(5000);
  assert.deepEqual(leases(), [6n, 7n]);
  cluster.run(1_200_000);
  assert.deepEqual(leases(), [7n]);
});

test("lease checkpoints preserve the remaining TTL across a leader change", () => {
  const cluster = started({ limits: { leaseCheckpointMs: 5000 } });
  const leader = leaderOf(cluster);
  cluster.propose(leader, { type: "lease-grant", id: 5n, ttlSeconds: 60 });
  cluster.run(31_000);
  leader.crash();
  const next = cluster.awaitLeader();
  let left = 0;
  next.turn((replica, now) => {
    const asked = replica.leaseTimeToLive(5n, now);
    assert.ok(asked !== undefined);
    next.waiting.leases.set(asked, ({ time }) => {
      left = time?.remainingSeconds ?? 0;
    });
  });
  cluster.run(500);
  assert.ok(left > 25 && left < 40, `${left} s are left`);
  cluster.run(41_000);
  assert.deepEqual(next.replica.watchable.store.leases(), []);
});

test("checkpoints of many leases are spread over several ticks, but revocations are not rate-limited", () => {
  const cluster = started({ voters: 1, limits: { leaseCheckpointMs: 5000 } });
  const leader = leaderOf(cluster);
  leader.turn((replica, now) => {
    for (let id = 1n; id <= 2500n; id++) replica.propose({ type: "lease-grant", id, ttlSeconds: 7 }, now);
  });
  const counts = new Set<number>();
  for (let ms = 0; ms < 6900; ms += 50) {
    cluster.run(50);
    counts.add(leader.replica.watchable.store.leases().filter(({ remainingSeconds }) => remainingSeconds > 0).length);
  }
  assert.deepEqual([...counts], [0, 500, 1000, 1500, 2000, 2500]);
  cluster.run(400);
  assert.equal(leader.replica.watchable.store.leaseCount, 0);
});

test("the leader responds to LeaseTimeToLive without waiting for the next heartbeat", () => {
  for (const voters of [1, 3]) {
    const cluster = started({ voters });
    const leader = cluster.awaitLeader();
    cluster.propose(leader, { type: "lease-grant", id: 5n, ttlSeconds: 60 });
    const askedAt = cluster.now;
    let answeredAt: number | undefined;
    leader.turn((replica, now) => {
      const asked = replica.leaseTimeToLive(5n, now);
      assert.ok(asked !== undefined);
      leader.waiting.leases.set(asked, () => {
        answeredAt = cluster.now;
      });
    });
    cluster.until(() => answeredAt !== undefined, { what: "the response" });
    assert.ok((answeredAt ?? 0) - askedAt < 20, `${voters} voters: ${(answeredAt ?? 0) - askedAt} ms`);
  }
});

test("a paused leader does not confirm a keep-alive for a lease that a new leader may have revoked", () => {
  const cluster = started();
  const leader = leaderOf(cluster);
  cluster.propose(leader, { type: "lease-grant", id: 5n, ttlSeconds: 60 });
  cluster.run(300);
  const { replica } = leader;
  const resumedAt = leader.now + 10_000;
  assert.ok(replica.leaseKeepAlive(5n, leader.now) !== undefined);
  assert.equal(replica.takeEffects(leader.now).leases.length, 1);
  assert.ok(replica.leaseKeepAlive(5n, resumedAt) !== undefined);
  assert.deepEqual(replica.takeEffects(resumedAt).leases, []);
});

test("a renewed lease with a checkpoint gets its full TTL from the next leader, too", () => {
  const cluster = started({ limits: { leaseCheckpointMs: 5000 } });
  const leader = leaderOf(cluster);
  cluster.propose(leader, { type: "lease-grant", id: 5n, ttlSeconds: 20 });
  cluster.run(12_000);
  const [lease] = leader.replica.watchable.store.leases();
  assert.ok((lease?.remainingSeconds ?? 0) > 0, "there is a checkpoint");
  let renewedAt = 0;
  leader.turn((replica, now) => {
    const asked = replica.leaseKeepAlive(5n, now);
    assert.ok(asked !== undefined);
    leader.waiting.leases.set(asked, () => {
      renewedAt = cluster.now;
      leader.crash();
    });
  });
  cluster.until(() => renewedAt > 0, { what: "the renewal" });
  const next = cluster.awaitLeader();
  cluster.run(renewedAt + 19_500 - cluster.now);
  assert.equal(next.replica.watchable.store.leases().length, 1);
  cluster.run(10_000);
  assert.deepEqual(next.replica.watchable.store.leases(), []);
});

test("a keep-alive is not confirmed while a checkpoint with a shorter TTL is uncommitted", () => {
  const cluster = started({ limits: { leaseCheckpointMs: 5000 } });
  const leader = leaderOf(cluster);
  cluster.propose(leader, { type: "lease-grant", id: 5n, ttlSeconds: 60 });
  const remaining = (): number => leader.replica.watchable.store.lease(5n)?.remainingSeconds ?? 0;
  let answers = 0;
  const renew = (): void =>
    leader.turn((replica, now) => {
      const asked = replica.leaseKeepAlive(5n, now);
      assert.ok(asked !== undefined);
      leader.waiting.leases.set(asked, () => answers++);
    });
  cluster.until(() => remaining() > 0, { what: "a checkpoint" });
  renew();
  cluster.run(4800);
  assert.deepEqual([answers, remaining()], [1, 0]);
  cluster.cutOff(leader.id);
  cluster.run(400);
  renew();
  cluster.run(200);
  assert.equal(answers, 1, "the next checkpoint is in flight");
  cluster.heal();
  cluster.until(() => answers === 2, { what: "the keep-alive response" });
  assert.equal(remaining(), 0, "a new leader would restore the full TTL");
});

for (const [subject, ttlSeconds] of [
  ["checkpoint", 9],
  ["expiry", 5],
] as const) {
  test(`the ${subject} of a lease does not affect a new lease with the same ID`, () => {
    const cluster = started({ limits: { leaseCheckpointMs: 5000 } });
    const leader = leaderOf(cluster);
    const { store } = leader.replica.watchable;
    cluster.propose(leader, { type: "lease-grant", id: 1n, ttlSeconds: 60 });
    cluster.until(() => store.lease(1n)?.remainingSeconds !== 0, { what: "a round of checkpoints" });
    cluster.propose(leader, { type: "lease-grant", id: 5n, ttlSeconds });
    cluster.run(4700);
    for (const host of cluster.up) if (host !== leader) host.pause(500);
    leader.turn((replica, now) => {
      replica.propose({ type: "lease-revoke", id: 5n }, now);
      replica.propose({ type: "lease-grant", id: 5n, ttlSeconds: 600 }, now);
    });
    cluster.run(1500);
    assert.deepEqual(store.lease(5n), { id: 5n, ttlSeconds: 600, remainingSeconds: 0 });
  });
}

test("a lease whose id is being reused doesn't hold up the expiry of another", () => {
  const cluster = started();
  const leader = leaderOf(cluster);
  for (const id of [5n, 6n]) cluster.propose(leader, { type: "lease-grant", id, ttlSeconds: 5 });
  cluster.run(4700);
  for (const host of cluster.up) if (host !== leader) host.pause(600);
  leader.turn((replica, now) => {
    replica.propose({ type: "lease-revoke", id: 5n }, now);
    replica.propose({ type: "lease-grant", id: 5n, ttlSeconds: 600 }, now);
  });
  cluster.run(550);
  assert.equal(leader.replica.lastIndex - leader.replica.commitIndex, 3, "the two commands, and the expiry of 6");
});

test("a partitioned leader does not report a lease as missing, because a new leader may have granted it", () => {
  const cluster = started();
  const leader = leaderOf(cluster);
  cluster.cutOff(leader.id);
  cluster.run(10);
  assert.ok(leader.replica.leaseKeepAlive(5n, leader.now) !== undefined);
  assert.deepEqual([leader.replica.takeEffects(leader.now).leases, leader.replica.role], [[], "leader"]);
});

test("a lease that expires on a partitioned leader is not revoked through the new leader", () => {
  const cluster = started();
  const former = leaderOf(cluster);
  cluster.propose(former, { type: "lease-grant", id: 5n, ttlSeconds: 10 });
  cluster.propose(former, put("held", "1", 5n));
  cluster.run(9700);
  const { lastIndex } = former.replica;
  cluster.cutOff(former.id);
  cluster.until(() => former.replica.lastIndex > lastIndex, { what: "the revocation" });
  cluster.until(() => cluster.leader !== undefined && cluster.leader !== former, { what: "another leader" });
  cluster.heal();
  cluster.run(3000);
  assert.equal(valueAt(former, "held"), "1", "the new leader has restored the full TTL");
});

test("a lease that expires during a leadership transfer is revoked after the transfer fails", () => {
  const cluster = started();
  const [leader, target] = [leaderOf(cluster), followerOf(cluster)];
  cluster.propose(leader, { type: "lease-grant", id: 5n, ttlSeconds: 2 });
  cluster.propose(leader, put("held", "1", 5n));
  cluster.run(1600);
  target.kill();
  leader.turn((replica, now) => assert.equal(replica.transferLeadership(target.id, now), "started"));
  cluster.run(700);
  assert.equal(valueAt(leader, "held"), "1", "no revocation is appended during the transfer");
  cluster.run(1000);
  assert.deepEqual([valueAt(leader, "held"), cluster.leader === leader], [undefined, true]);
});

test("a process that leads again does not revoke a lease that had expired in its earlier term", () => {
  const cluster = started();
  const [first, second] = [leaderOf(cluster), followerOf(cluster)];
  const transfer = (from: Host, to: Host) =>
    from.turn((replica, now) => assert.equal(replica.transferLeadership(to.id, now), "started"));
  cluster.propose(first, { type: "lease-grant", id: 5n, ttlSeconds: 2 });
  cluster.propose(first, put("held", "1", 5n));
  cluster.run(1800);
  // The lease expires during the transfer, when the leader cannot append the revocation.
  second.pause(500);
  transfer(first, second);
  cluster.until(() => cluster.leader === second, { what: "the first transfer" });
  cluster.run(300);
  let renewedSeconds: number | undefined;
  second.turn((replica, now) => {
    second.waiting.leases.set(replica.leaseKeepAlive(5n, now) ?? 0, ({ time }) => {
      renewedSeconds = time?.remainingSeconds;
    });
  });
  cluster.run(100);
  assert.equal(renewedSeconds, 2);
  transfer(second, first);
  cluster.run(1500);
  assert.deepEqual([cluster.leader === first, valueAt(first, "held")], [true, "1"]);
  cluster.run(3000);
  assert.equal(valueAt(first, "held"), undefined, "the lease still expires");
});

test("a follower resends a forwarded keep-alive that was lost", () => {
  const cluster = started();
  const follower = followerOf(cluster);
  cluster.propose(follower, { type: "lease-grant", id: 5n, ttlSeconds: 60 });
  cluster.run(500);
  const asked = follower.replica.leaseKeepAlive(5n, follower.now) ?? assert.fail("the request was rejected");
  const lost = follower.replica.takeEffects(follower.now).messages;
  assert.ok(lost.some(({ type }) => type === "LeasesAsked"));
  const answers: (number | undefined)[] = [];
  follower.waiting.leases.set(asked, ({ time }) => answers.push(time?.remainingSeconds));
  cluster.run(3000);
  assert.deepEqual(answers, [60]);
});
