import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClaimRecipient, type ClusterClaim, hasOtherHistory, hasSplitFrom } from "./split.ts";

/** A sole voter that has bootstrapped cluster 5 again. */
const EMPTY: ClaimRecipient = {
  clusterId: 5n,
  historyId: 2n,
  isSoleVoter: true,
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

function hasSplit(self: Partial<ClaimRecipient>, claim: Partial<ClusterClaim> = {}): boolean {
  return hasSplitFrom({ ...EMPTY, ...self }, { ...ORIGINAL, ...claim });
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
