import assert from "node:assert/strict";
import { test } from "node:test";
import { Newcomer } from "./newcomer.ts";

const LEADS = { isLeader: true, hasLeader: true, servesJoin: true, appliedIndex: 0 };

test("a joining member ignores a cluster that moved away from an initial member's URL, as it may be a copy", () => {
  const seed = { name: "a", peerUrls: ["http://a:2380"] };
  const moved = { name: "a", peerUrls: ["http://copy:2380"] };
  const newcomer = new Newcomer({ id: 2n, name: "b", peerUrls: ["http://b:2380"], seeds: [seed] }, 0);
  newcomer.announced({ ...moved, to: "b", leftUrls: seed.peerUrls });
  assert.deepEqual(newcomer.peers, [seed]);
  newcomer.announced({ ...moved, to: "b", leftUrls: ["http://elsewhere:2380"] });
  assert.deepEqual(newcomer.peers, [seed, moved]);
});

test("a joining member ignores an announcement for another name, or with another cluster token", () => {
  const newcomer = new Newcomer({ id: 2n, name: "b", peerUrls: ["http://b:2380"], seeds: [], token: "ours" }, 0);
  const peer = { name: "d", peerUrls: ["http://d:2380"] };
  newcomer.announced({ ...peer, to: "c", tokens: ["ours"] });
  newcomer.announced({ ...peer, to: "b", tokens: ["theirs"] });
  assert.deepEqual(newcomer.peers, []);
  newcomer.announced({ ...peer, to: "b", tokens: ["ours"] });
  assert.deepEqual(newcomer.peers, [peer]);
});

test("a cluster that was announced without a name is forgotten if it lists the URL under another name", () => {
  const self = { id: 2n, name: "b", peerUrls: ["http://b"], seeds: [] };
  const leader = { name: "a", peerUrls: ["http://a"] };
  const peersAfter = (to: string | undefined, name: string) => {
    const newcomer = new Newcomer(self, 0);
    newcomer.announced({ ...leader, to });
    const members = [{ id: 9n, name, peerUrls: self.peerUrls, clientUrls: [], isLearner: false }];
    const report = { type: "member", clusterId: 7n, members, voters: [], ...LEADS } as const;
    newcomer.decide(new Map(newcomer.peers.map((peer) => [peer, report])), 0);
    return newcomer.peers;
  };
  assert.deepEqual(peersAfter(undefined, "other"), []);
  assert.deepEqual(peersAfter(undefined, ""), [leader]);
  assert.deepEqual(peersAfter(undefined, "b"), [leader]);
  assert.deepEqual(peersAfter("b", "other"), [leader]);
});

test("a learner that has left, and has restarted since, still asks to join as a learner", () => {
  const leader = { name: "a", peerUrls: ["http://a"] };
  const self = { id: undefined, name: "l", peerUrls: ["http://l"], seeds: [leader], wasLearner: true };
  const report = { type: "member", clusterId: 7n, members: [], voters: [], ...LEADS } as const;
  const decision = new Newcomer(self, 0).decide(new Map([[leader, report]]), 0);
  assert.equal(decision.type === "join" && decision.request.isLearner, true);
});
