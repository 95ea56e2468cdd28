// When a member that has split stops serving, and for how long, in virtual time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../../test/db/api/manual-clock.ts";
import type { ClusterClaim } from "../../db/join/index.ts";
import { loadConfig } from "../config/server-config.ts";
import type { StartConfig } from "../config/start-config.ts";
import { type RecipientFacts, SplitWatch } from "./split-watch.ts";

const MINUTE_MS = 60_000;
const EMPTY: RecipientFacts = {
  clusterId: 5n,
  historyId: 2n,
  isAuto: false,
  isSoleVoter: true,
  hasLeader: true,
  runningVoters: 1,
  servesRegardless: false,
  listsSender: false,
  missesSender: false,
  knowsSender: false,
  isSenderInitialMember: false,
  isFounder: false,
  isConfiguredForSender: false,
};
const ORIGINAL: ClusterClaim = {
  clusterId: 5n,
  historyId: 1n,
  memberId: 0xb0n,
  isSoleVoter: false,
  hasLeader: true,
  recipientId: 0xa0n,
};

const FORCED = { epoch: 9n };

function watching(settings: Partial<StartConfig> = {}, recovery: "none" | "new" | "established" = "none") {
  const clock = new ManualClock();
  const errors: string[] = [];
  const log = {
    info: () => undefined,
    warn: () => undefined,
    error: (...parts: unknown[]) => void errors.push(String(parts.at(-1))),
  };
  const config = { ...loadConfig(["--name=a", "--data-dir=/data"], {}).config, ...settings };
  const cluster = { hasGrown: false, marks: 0 };
  const recorded = {
    recovery: () => recovery,
    hasGrown: () => cluster.hasGrown,
    markEstablished: () => void cluster.marks++,
  };
  const watch = new SplitWatch({ config, clock, log, ...recorded });
  const claim = (self: Partial<RecipientFacts> = {}, more: Partial<ClusterClaim> = {}): void =>
    watch.received({ ...EMPTY, ...self }, { ...ORIGINAL, ...more }, { name: "b", peerUrls: ["http://b"] });
  const state = () => ({ serves: !watch.mustNotServe, alerts: watch.hasConflict });
  return { clock, errors, watch, claim, state, cluster };
}

test("a forced member stops serving before its start and for five minutes afterwards, and later only alerts", () => {
  for (const [servedMs, serves] of [
    [undefined, false],
    [5 * MINUTE_MS - 1, false],
    [5 * MINUTE_MS, true],
  ] as const) {
    const { clock, errors, watch, claim, state } = watching({}, "new");
    clock.pass(60 * MINUTE_MS); // a slow startup doesn't count
    if (servedMs !== undefined) watch.memberStarted();
    clock.pass(servedMs ?? 0);
    claim(FORCED);
    assert.deepEqual(state(), { serves, alerts: true });
    assert.match(errors.join(), serves ? /^the cluster has split/ : /^not serving/);
  }
});

test("the outage lasts as long as the claims, is logged once, and starts another five minutes when it ends", () => {
  const { clock, errors, watch, claim, state } = watching({}, "new");
  watch.memberStarted();
  for (let elapsedMs = 0; elapsedMs < 20 * MINUTE_MS; elapsedMs += 9000) {
    claim(FORCED);
    clock.pass(9000);
    assert.equal(state().serves, false);
  }
  assert.equal(errors.length, 1);
  clock.pass(1000);
  assert.deepEqual(state(), { serves: true, alerts: false });
  clock.pass(4 * MINUTE_MS);
  claim(FORCED);
  assert.equal(state().serves, false);
  clock.pass(10_000);
  clock.pass(5 * MINUTE_MS);
  claim(FORCED);
  assert.deepEqual(state(), { serves: true, alerts: true });
});

test("only a recovered cluster is recorded as established, once, after five minutes or when it has grown", () => {
  for (const [recovery, hasGrown, ms, marks] of [
    ["new", false, 4 * MINUTE_MS, 0],
    ["new", false, 6 * MINUTE_MS, 1],
    ["new", true, 3000, 1],
    ["none", true, 6 * MINUTE_MS, 0],
    ["established", true, 6 * MINUTE_MS, 0],
  ] as const) {
    const { clock, watch, cluster } = watching({}, recovery);
    cluster.hasGrown = hasGrown;
    watch.memberStarted();
    clock.pass(ms);
    assert.equal(cluster.marks, marks);
    assert.equal(watch.checkEstablished(), marks === 1 || recovery === "established");
  }
});

test("a voter counts towards a majority only while it keeps announcing itself", () => {
  const { clock, claim, state } = watching({}, "new");
  const elector = (memberId: bigint): void =>
    claim(FORCED, { memberId, hasLeader: false, quorum: 2, runningVoters: 2 });
  elector(1n);
  clock.pass(3000);
  elector(2n);
  elector(2n);
  assert.equal(state().serves, true);
  elector(1n);
  assert.equal(state().serves, false);
});

test("a member with other voters, a deliberate copy and a member whose peer has another history only alert", () => {
  const cases = [
    [{}, { epoch: 9n, isSoleVoter: false }, /^the cluster has split/],
    [{}, { epoch: 9n, servesRegardless: true }, /^the cluster has split/],
    [{}, { isSoleVoter: false }, /^a peer has the same cluster ID, but another history/],
  ] as const;
  for (const [settings, self, message] of cases) {
    const { errors, claim, state } = watching(settings);
    claim(self);
    assert.deepEqual(state(), { serves: true, alerts: true });
    assert.match(errors.join(), message);
  }
});

test("the claim of an unrelated cluster has no effect", () => {
  const { errors, claim, state } = watching();
  claim({}, { clusterId: 7n });
  assert.deepEqual([state(), errors], [{ serves: true, alerts: false }, []]);
});

test("the advice fits the member's mode, and the state of the other cluster", () => {
  const advice = (initialClusterState: "new" | "auto", more: Partial<ClusterClaim> = {}): string => {
    const { errors, claim } = watching({ initialClusterState });
    claim({}, more);
    return errors.join();
  };
  assert.match(advice("new"), /save FILE --data-dir \/data".+member remove a0" and "keelson member add a .+=existing/);
  assert.doesNotMatch(advice("auto"), /keelson member|existing|no leader/);
  assert.match(advice("auto", { hasLeader: false }), /has no leader/);
});
