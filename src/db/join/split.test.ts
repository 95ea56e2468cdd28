import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type ClaimRecipient,
  type ClusterClaim,
  decideConflict,
  hasOtherHistory,
  type VoterResponse,
} from "./split.ts";

/** A sole voter that has bootstrapped cluster 5 again. */
const EMPTY: ClaimRecipient = {
  clusterId: 5n,
  historyId: 2n,
  isAuto: false,
  isSoleVoter: true,
  hasLeader: true,
  runningVoters: 1,
  hasServedLong: false,
  isEstablished: false,
  servesRegardless: false,
  listsSender: false,
  missesSender: false,
  knowsSender: false,
  isSenderInitialMember: false,
  isFounder: false,
  isConfiguredForSender: false,
};
/** A member of the original cluster 5, in which the recipient has run. */
const ORIGINAL: ClusterClaim = {
  clusterId: 5n,
  historyId: 1n,
  memberId: 20n,
  isSoleVoter: false,
  hasLeader: true,
  recipientId: 10n,
};
const ROLLED_BACK = { historyId: 1n };
const RESTORED = { clusterId: 6n, backup: "aa", restoredFrom: 5n };
const FORCED = { historyId: 1n, epoch: 9n, knowsSender: true };

/** Decides on `claim`. `others` are the recent claims of further members. */
function decide(self: Partial<ClaimRecipient>, claim: Partial<ClusterClaim> = {}, ...others: Partial<ClusterClaim>[]) {
  const recent = others.map((other, at) => ({ ...ORIGINAL, memberId: BigInt(30 + at), ...other }));
  return decideConflict({ self: { ...EMPTY, ...self }, claim: { ...ORIGINAL, ...claim }, recent });
}

function hasSplit(self: Partial<ClaimRecipient>, claim: Partial<ClusterClaim> = {}): boolean {
  const conflict = decide(self, claim);
  return conflict === "not-serving" || conflict === "both-serving";
}

test("a member has split after a lost disk, a rollback, a restore or forcing, but only if it has run in the cluster", () => {
  for (const accident of [{}, ROLLED_BACK, RESTORED, FORCED]) {
    assert.equal(hasSplit(accident), true);
    assert.equal(hasSplit(accident, { recipientId: undefined }), false);
  }
});

test("a founder has run in any cluster with its ID, but a member that remains of several initial members has not", () => {
  const addedAgain = { recipientId: undefined, listsRecipient: true };
  assert.equal(hasSplit({ isFounder: true }, addedAgain), true);
  assert.equal(hasSplit({ isFounder: true, knowsSender: true }, addedAgain), false);
  assert.equal(hasSplit({ isFounder: true }, { ...addedAgain, clusterId: 7n, restoredFrom: 5n }), false);
  assert.equal(hasSplit({ isFounder: true }, { ...addedAgain, listsRecipient: false }), false);
  assert.equal(hasSplit({ isFounder: false }, addedAgain), false);
});

test("a claim counts only if the data has a common origin", () => {
  const other = { clusterId: 7n };
  assert.equal(hasSplit({}, other), false);
  assert.equal(hasSplit(RESTORED, { ...other, backup: "bb", restoredFrom: 8n }), false);
  assert.equal(hasSplit({ clusterId: 6n, backup: "aa" }, { ...other, backup: "aa" }), true);
  assert.equal(hasSplit(RESTORED, { ...other, backup: "bb", restoredFrom: 5n }), true);
  assert.equal(hasSplit({}, { ...other, backup: "bb", restoredFrom: 5n }), true);
  assert.equal(hasSplit({ isConfiguredForSender: true }, other), true);
});

test("current and removed members are no evidence of a split, nor is a peer that a lagging member doesn't know", () => {
  assert.equal(hasSplit({ ...ROLLED_BACK, knowsSender: true }), false);
  assert.equal(hasSplit({ ...ROLLED_BACK, isSoleVoter: false }), false);
  assert.equal(hasSplit({ ...RESTORED, isSoleVoter: false }), true);
});

test("a peer without a leader counts after a lost or rolled-back disk, but not after a recovery", () => {
  const leaderless = { hasLeader: false };
  assert.equal(hasSplit({}, leaderless), true);
  assert.equal(hasSplit(ROLLED_BACK, leaderless), true);
  assert.equal(hasSplit(RESTORED, leaderless), false);
  assert.equal(hasSplit(FORCED, leaderless), false);
  // A restored cluster has grown. Its first member is then rolled back, or restored from the same backup again.
  assert.equal(hasSplit({ ...RESTORED, ...ROLLED_BACK }, { ...RESTORED, ...leaderless }), true);
  assert.equal(hasSplit({ ...RESTORED, historyId: undefined }, { ...RESTORED, ...leaderless }), false);
});

test("of two initial members that were restored or forced separately, exactly one has split", () => {
  const alone = { isSoleVoter: true, isSenderInitialMember: true, recipientId: undefined };
  const pairs = [
    [{ epoch: 8n }, { epoch: 16n }],
    [RESTORED, { ...RESTORED, clusterId: 7n }],
    [
      { ...RESTORED, historyId: 1n },
      { ...RESTORED, historyId: 2n },
    ],
  ] as const;
  for (const [winner, loser] of pairs) {
    assert.equal(hasSplit({ ...alone, ...loser }, { ...alone, ...winner }), true);
    assert.equal(hasSplit({ ...alone, ...winner }, { ...alone, ...loser }), false);
    assert.equal(hasSplit({ ...alone, ...loser, isSenderInitialMember: false }, { ...alone, ...winner }), false);
  }
  assert.equal(hasSplit(alone, { ...alone, epoch: 4n }), false, "an original never yields to its forced copy");
});

test("histories differ only within one cluster and epoch, and only if both members have a history ID", () => {
  assert.equal(hasOtherHistory(EMPTY, ORIGINAL), true);
  assert.equal(hasOtherHistory({ ...EMPTY, ...ROLLED_BACK }, ORIGINAL), false);
  assert.equal(hasOtherHistory({ ...EMPTY, historyId: undefined }, ORIGINAL), false);
  assert.equal(hasOtherHistory({ ...EMPTY, ...RESTORED }, ORIGINAL), false);
  assert.equal(hasOtherHistory({ ...EMPTY, epoch: 9n }, ORIGINAL), false);
});

/** One of two connected voters of three, before their first election. */
const ELECTOR = { hasLeader: false, quorum: 2, runningVoters: 2 };

test("after five minutes, a member that began again by accident yields only to a leader or a majority", () => {
  const recoveredAndGrown = { ...FORCED, knowsSender: false, isEstablished: true };
  for (const [self, cluster] of [
    [{}, {}],
    [ROLLED_BACK, {}],
    [recoveredAndGrown, { epoch: 9n }],
  ] as const) {
    const [late, elector] = [
      { ...self, hasServedLong: true },
      { ...ELECTOR, ...cluster },
    ];
    assert.equal(decide(late, cluster), "not-serving");
    assert.equal(decide(late, elector, elector), "not-serving");
    assert.equal(decide(late, elector), "both-serving");
    assert.equal(decide(self, elector), "not-serving");
  }
});

const COMMIT = { index: 9, term: 2 };

test("a recovered member yields to a connected majority, in which only voters that can elect count", () => {
  for (const self of [RESTORED, FORCED]) {
    assert.equal(decide(self, ELECTOR, ELECTOR), "not-serving");
    assert.equal(decide(self, ELECTOR), undefined, "the other voter is waiting, or has diverged");
    for (const other of [
      { missingCommit: COMMIT },
      { quorum: undefined },
      { runningVoters: 1 },
      { historyId: 7n },
      { epoch: 3n },
      { memberId: 20n },
    ])
      assert.equal(decide(self, ELECTOR, { ...ELECTOR, ...other }), undefined);
    assert.equal(decide(self, { ...ELECTOR, logEnd: COMMIT }, { ...ELECTOR, missingCommit: COMMIT }), "not-serving");
    const ofFive = { ...ELECTOR, quorum: 3, runningVoters: 4 };
    assert.equal(decide(self, ofFive, ofFive, { ...ofFive, missingCommit: COMMIT }), undefined);
    assert.equal(decide(self, ofFive, ofFive, ofFive, { ...ofFive, missingCommit: COMMIT }), "not-serving");
  }
});

test("a leader that only a rolled-back voter keeps in office stops no recovered member", () => {
  const led = { ...ELECTOR, hasLeader: true, logEnd: COMMIT };
  assert.equal(decide(FORCED, led, { ...led, missingCommit: COMMIT }), undefined);
  assert.equal(decide(FORCED, { ...led, missingCommit: COMMIT }, led), undefined);
});

test("an established member, a deliberate copy and a cluster with several voters keep serving", () => {
  for (const self of [{ isEstablished: true }, { servesRegardless: true }, { isSoleVoter: false }])
    assert.equal(decide({ ...FORCED, ...self }), "both-serving");
});

test("of two separately recovered members, an established one wins, and stays ready", () => {
  const alone = { isSoleVoter: true, isSenderInitialMember: true, missesSender: true, recipientId: undefined };
  const established = { ...alone, isAuto: true, runningVoters: 1, epoch: 16n, isEstablished: true };
  const fresh = { ...established, epoch: 8n, isEstablished: false };
  assert.deepEqual([decide(established, fresh), decide(fresh, established)], [undefined, "not-serving"]);
  const both = { ...fresh, isEstablished: true };
  assert.deepEqual([decide(established, both), decide(both, established)], ["not-ready", undefined]);
});

test("with auto, the smaller of two clusters that count this member as theirs is not ready", () => {
  const isReady = (self: Partial<ClaimRecipient>, claim: Partial<ClusterClaim>): boolean => {
    const other = { clusterId: 7n, listsRecipient: true, runningVoters: 3, ...claim };
    return decide({ isAuto: true, isSoleVoter: false, runningVoters: 2, ...self }, other) !== "not-ready";
  };
  assert.equal(isReady({}, {}), false);
  for (const self of [{ isAuto: false }, { hasLeader: false }, { runningVoters: 4 }]) assert.ok(isReady(self, {}));
  for (const claim of [{ hasLeader: false }, { listsRecipient: false }, { clusterId: 5n }])
    assert.ok(isReady({}, claim));
  // With equal sizes, the cluster that lists the other's member wins, and otherwise the lower ID.
  assert.equal(isReady({}, { runningVoters: 2 }), false);
  assert.equal(isReady({ listsSender: true }, { runningVoters: 2 }), true);
  assert.equal(isReady({ listsSender: true }, { runningVoters: 2, clusterId: 3n }), false);
  assert.equal(isReady({ runningVoters: 1 }, { runningVoters: undefined }), false, "release 0.8.0 sends no number");
});

/** Whether a starting member of cluster 5 waits after these responses. */
function waits(
  responses: readonly VoterResponse[],
  { leaderlessMs = 0, ...self }: { leaderlessMs?: number; epoch?: bigint } = {},
) {
  return decideConflict({ self: { clusterId: 5n, historyId: 1n, ...self }, responses, leaderlessMs }) === "superseded";
}

const FORCED_SUCCESSOR = { peerClusterId: 12n, hasLeader: true, predecessors: { forcedFrom: [5n] } };
const restoredSuccessor = (restoredFrom: bigint, restoredHistory?: bigint) => ({
  ...FORCED_SUCCESSOR,
  predecessors: { forcedFrom: [], restoredFrom, restoredHistory },
});

test("a starting member waits only for an established cluster that was forced or restored from its own", () => {
  assert.equal(waits([FORCED_SUCCESSOR]), true);
  assert.equal(waits([restoredSuccessor(5n, 1n)]), true);
  assert.equal(waits([restoredSuccessor(5n, 2n)], { epoch: 3n }), true, "the backup is older than a forcing");
  assert.equal(waits([restoredSuccessor(5n, 2n)]), false, "the backup is of another cluster with the same flags");
  assert.equal(waits([restoredSuccessor(6n)]), false);
  assert.equal(waits([{ ...FORCED_SUCCESSOR, predecessors: undefined }]), false);
  assert.equal(waits([FORCED_SUCCESSOR], { epoch: 3n }), false, "a later epoch does not wait for an earlier one");
});

test("a starting member does not wait if a peer has a leader, nor for long if the successor has none", () => {
  const peer = { peerClusterId: 5n, historyId: 1n, hasLeader: true };
  assert.equal(waits([FORCED_SUCCESSOR, peer]), false);
  assert.equal(waits([FORCED_SUCCESSOR, { ...peer, hasLeader: false }]), true);
  assert.equal(waits([FORCED_SUCCESSOR, { ...peer, historyId: 2n }]), true);
  const leaderless = { ...FORCED_SUCCESSOR, hasLeader: false };
  assert.equal(waits([leaderless], { leaderlessMs: 12_000 }), true);
  assert.equal(waits([leaderless], { leaderlessMs: 15_000 }), false);
  assert.equal(waits([FORCED_SUCCESSOR], { leaderlessMs: Infinity }), true);
});
