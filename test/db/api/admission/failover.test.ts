// Checks the decisions of admission control against the retry rules of each client.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { type Cell, newCalls, openStreams, STATES } from "./combinations.ts";
import { StubMember, type StubState } from "./stub-member.ts";

const GO = { "client-api-version": "3.7" };
const PUT = "/etcdserverpb.KV/Put";
const RANGE_STREAM = "/etcdserverpb.KV/RangeStream";
/** defaultUnaryMaxRetries in the Go client's options.go. */
const GO_ATTEMPTS = 100;

/** Whether the client is known not to fail over after this rejection. */
function isKnownLimit({ client, method, requiresLeader, error }: Cell, state: StubState): boolean {
  const message = error?.message ?? "";
  // The caller asked for this error.
  if (requiresLeader && state.leader !== undefined && message.startsWith("etcdserver: no leader")) return true;
  // These releases also fail at etcd's learners.
  const isFromLearner = state.isLearner === true && message.endsWith("for learner");
  if (isFromLearner && ["go-3.4.23", "patroni-3.0"].includes(client.name)) return true;
  if (!client.name.startsWith("go-")) return false;
  // The Go client runs its elections with keys and watches instead.
  if (method.name === "Observe") return true;
  const isRestart = state.outage === "no-leader-yet" || state.outage === "catching-up";
  if (method.name === "RangeStream") return !isRestart || state.isJoining === true || isFromLearner;
  // This release waits for a member that may recover, as it waits for an etcd member that doesn't respond.
  const mayRecover = isRestart || state.isJoining === true || state.outage === "disk-hung";
  return client.name === "go-3.4.23" && method.name === "Authenticate" && mayRecover;
}

for (const [name, state] of Object.entries<StubState>(STATES)) {
  test(`${name}: each client fails over after a rejection, and Patroni reads no outdated keys`, async () => {
    const calls = await newCalls(state);
    for (const cell of [...calls, ...(await openStreams(state))]) {
      const { client, method, error, connection } = cell;
      if (error === undefined || isKnownLimit(cell, state)) continue;
      assert.ok(client.failsOver(method, error), `${connection} gives up after ${error.code} "${error.message}"`);
    }
    for (const { client, method, isServed, error, connection } of calls) {
      if (method.kind === "unary") assert.notEqual(isServed, error !== undefined, `${connection} has one outcome`);
      const isOutdated = state.isStale || state.outage !== undefined;
      if (isOutdated && client.name.startsWith("patroni") && method.service === "etcdserverpb.KV")
        assert.equal(isServed, false, connection);
    }
  });
}

for (const timeoutMs of [1000, 15_000, 55_000, 120_000, 300_000]) {
  test(`without a first leader, the Go client's attempts use up a timeout of ${timeoutMs} ms`, async () => {
    const member = new StubMember(STATES["no leader yet"]);
    await member.runTimers();
    let leftMs = timeoutMs;
    for (let attempt = 0; attempt < GO_ATTEMPTS && leftMs > 0; attempt++) {
      const outcome = member.call({ path: PUT, headers: { ...GO, "grpc-timeout": `${leftMs}m` } });
      await member.runTimers();
      const waitedMs = outcome.afterMs ?? assert.fail("the attempt was not rejected");
      assert.ok(waitedMs <= timeoutMs / 10, "an attempt leaves time for a healthy member");
      leftMs -= waitedMs;
    }
    assert.ok(leftMs < timeoutMs / 50, `the client gives up ${leftMs} ms early`);
  });
}

test("while a restarted member catches up, it rejects a waiting Put, but a RangeStream keeps waiting", async () => {
  const member = new StubMember(STATES["no leader yet"]);
  const put = member.call({ path: PUT, headers: GO });
  const list = member.call({ path: RANGE_STREAM, headers: GO });
  member.enter(STATES["catching up"]);
  await member.runTimers(() => put.error !== undefined);
  assert.equal(put.afterMs, 100);
  member.enter(STATES.healthy);
  await member.runTimers();
  assert.deepEqual([put.isServed, list], [false, { isServed: true, afterMs: 100 }]);
});

test("a streamed list without a deadline waits for at most a minute, and not during a long outage", async () => {
  const member = new StubMember(STATES["catching up"]);
  const first = member.call({ path: RANGE_STREAM, headers: GO });
  await member.runTimers();
  assert.deepEqual([first.error?.code, first.afterMs], ["unavailable", 60_000]);
  const second = member.call({ path: RANGE_STREAM, headers: GO });
  member.enter(STATES["disk full"]);
  await member.runTimers();
  assert.deepEqual([second.error?.code, second.afterMs], ["unavailable", 0]);
});

test("a call that is cancelled while it waits leaves no timer, and is never executed", async () => {
  const member = new StubMember(STATES["catching up"]);
  const cancellation = new AbortController();
  const put = member.call({ path: PUT, headers: GO, signal: cancellation.signal });
  await setImmediate();
  cancellation.abort();
  await setImmediate();
  assert.equal(member.clock.timers.size, 0);
  member.enter(STATES.healthy);
  await member.runTimers();
  assert.deepEqual([put.isServed, put.error?.code], [false, "cancelled"]);
});

test("the login before a Go client's watch waits for an election, as the watch does", async () => {
  const member = new StubMember(STATES["leader lost"]);
  const login = member.call({ path: "/etcdserverpb.Auth/Authenticate", headers: { ...GO, hasleader: "true" } });
  await setImmediate();
  member.enter(STATES.healthy);
  await member.runTimers();
  assert.deepEqual(login, { isServed: true, afterMs: 0 });
});

test("a learner compares client versions as numbers", async () => {
  const member = new StubMember(STATES.learner);
  const versions = ["3.10", "4.0", "3.6.1", "3.5", "unknown", ""];
  const puts = versions.map((version) => member.call({ path: PUT, headers: { "client-api-version": version } }));
  await member.runTimers();
  assert.deepEqual(
    puts.map(({ error }) => error?.status),
    [9, 9, 9, 14, 14, 14],
  );
});
