import assert from "node:assert/strict";
import test from "node:test";
import { type Entry, type InitialState, membershipOf } from "../../../raft/index.ts";
import { leaderContactAt } from "./leader-contact.ts";

const NOW = 5000;
const [ONE, TWO] = [membershipOf(["1"]), membershipOf(["1", "2"])];

function contactAt(initial: InitialState, { isAlone } = { isAlone: true }): number {
  const raft = { id: "1", seed: 1, tickMs: 100, electionTimeoutTicks: 10 };
  return leaderContactAt({ raft, incarnation: 1, isAlone }, initial, NOW);
}

function changeTo(membership: InitialState["membership"]): Entry[] {
  return [{ type: "membership", index: 1, term: 1, membership }];
}

test("after a restart, a single-member cluster does not wait for a previous leader's lease to expire", () => {
  assert.equal(contactAt({ membership: ONE }), NOW - 1000);
  assert.equal(contactAt({ membership: ONE }, { isAlone: false }), NOW);
});

test("leaderContactAt ignores isAlone if the log lists another member", () => {
  assert.equal(contactAt({ membership: TWO }), NOW);
  assert.equal(contactAt({ membership: membershipOf([]) }), NOW, "it has joined, and knows no membership yet");
  assert.equal(contactAt({ membership: ONE, entries: changeTo(TWO) }), NOW, "member 2 was added, and may lead");
  assert.equal(
    contactAt({ membership: TWO, entries: changeTo(ONE) }),
    NOW,
    "member 2 may lead until its removal commits",
  );
  assert.equal(contactAt({ membership: { ...ONE, learners: ["2"] } }), NOW, "member 2 may have been promoted");
});
