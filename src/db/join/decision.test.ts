import assert from "node:assert/strict";
import { test } from "node:test";
import { decideStart } from "./decision.ts";
import type { IdentifiedReport, PeerReport } from "./reports.ts";

const peer = (name: string) => ({ name, peerUrls: [`http://${name}:2380`] });
const member = (id: bigint, name: string) => ({ id, ...peer(name), clientUrls: [], isLearner: false });
const empty = (id: bigint, seen: readonly bigint[] = [1n, 2n, 4n]): PeerReport => ({ type: "empty", id, seen });
const cluster = (members: IdentifiedReport["members"], more: Partial<IdentifiedReport> = {}): PeerReport => ({
  ...{ type: "member", clusterId: 1n ^ 2n ^ 4n, members, voters: [], isLeader: true, servesJoin: true },
  ...{ hasLeader: true, appliedIndex: 0 },
  ...more,
});
const [a, b, c] = [member(1n, "a"), member(2n, "b"), member(4n, "c")];

/** Returns the startup decision of initial member a (ID 1). Only the first two reports are from initial members. */
function decide(reports: readonly (PeerReport | undefined)[], self: Partial<Parameters<typeof decideStart>[0]> = {}) {
  const answers = reports.map((report, at) => ({ peer: peer("bcd"[at] ?? ""), isSeed: at < 2, report }));
  return decideStart({ ...peer("a"), id: 1n, isSeed: true, isLearner: false, hasListened: true, ...self }, answers)
    .decision;
}

function causeOf(...input: Parameters<typeof decide>): string {
  const decision = decide(...input);
  return decision.type === "wait" ? decision.cause : decision.type;
}

test("a cluster is bootstrapped only when all initial members are empty and have seen the same IDs", () => {
  const firstMembers = [a, b, c].map(({ id, peerUrls }) => ({ id, peerUrls }));
  assert.deepEqual(decide([empty(2n), empty(4n)]), { type: "begin", clusterId: 7n, firstMembers, isLate: false });
  assert.equal(causeOf([empty(2n), undefined]), "silent");
  assert.equal(causeOf([empty(2n), empty(4n), undefined]), "silent");
  assert.equal(causeOf([empty(2n), empty(4n, [1n, 4n, 8n])]), "unconfirmed");
  assert.equal(causeOf([empty(2n, [1n, 2n]), empty(2n, [1n, 2n])]), "unconfirmed");
  assert.equal(causeOf([empty(2n), empty(4n)], { hasListened: false }), "unconfirmed");
  assert.equal(causeOf([empty(2n), empty(4n)], { isSeed: false }), "no-cluster");
  assert.equal(causeOf([empty(2n), empty(4n)], { id: undefined }), "no-cluster");
});

test("a late initial member starts in an existing cluster that already lists its ID", () => {
  assert.deepEqual(decide([cluster([a, b, c], { isLeader: false }), undefined]), {
    type: "begin",
    clusterId: 7n,
    firstMembers: [a, b, c],
    isLate: true,
  });
  assert.deepEqual(decide([cluster([a, b]), undefined]), { type: "catch-up", clusterId: 7n, members: [a, b] });
});

test("an unlisted member sends the leader a join request that replaces the ID registered for its URL", () => {
  const request = { ...peer("a"), clusterId: 7n, isLearner: false, replaces: undefined };
  assert.deepEqual(decide([cluster([b, c]), empty(4n)]), { type: "join", leader: peer("b"), request });
  const lagging = cluster([member(8n, "a"), b, c], { isLeader: false });
  assert.deepEqual(decide([lagging, cluster([member(9n, "a"), b, c])]), {
    type: "join",
    leader: peer("c"),
    request: { ...request, replaces: 9n },
  });
});

test("a join request replaces an unnamed member ID only if that ID is a voter", () => {
  const members = [{ ...member(9n, "a"), name: "" }, b];
  const replaced = (voters: readonly bigint[]) => {
    const decision = decide([cluster(members, { voters })]);
    return decision.type === "join" ? decision.request.replaces : decision.type;
  };
  assert.deepEqual([replaced([2n]), replaced([2n, 9n])], [undefined, 9n]);
});

test("a response from a member of any existing cluster prevents bootstrapping", () => {
  assert.equal(causeOf([empty(2n), empty(4n), cluster([b], { isLeader: false })]), "no-leader");
  assert.equal(causeOf([cluster([b]), cluster([c], { clusterId: 4n })]), "two-clusters");
  assert.equal(causeOf([cluster([b], { servesJoin: false }), empty(4n)]), "leader-without-auto");
});

test("joining requires an explicit cluster token to match, unless the data directory has the cluster ID", () => {
  const [one, other] = [cluster([b, c], { tokens: ["t"] }), cluster([b, c], { tokens: ["u", "v"], isLeader: false })];
  assert.equal(causeOf([one, other]), "join");
  assert.equal(causeOf([one, other], { explicitToken: "v" }), "join");
  assert.equal(causeOf([one, other], { explicitToken: "w" }), "other-token");
  assert.equal(causeOf([one, other], { explicitToken: "w", formerClusterId: 7n }), "join");
  assert.equal(causeOf([cluster([b, c])], { explicitToken: "w" }), "join");
});

test("a member with data asks only the leader of its own cluster epoch to replace it", () => {
  const self = { id: undefined, former: { clusterId: 7n, memberId: 1n } };
  const forced = cluster([b], { epoch: 9n });
  assert.equal(causeOf([forced, undefined], self), "other-epoch");
  assert.equal(causeOf([forced, cluster([a, b, c], { isLeader: false })], self), "no-leader");
  assert.equal(causeOf([empty(2n), empty(4n)], self), "no-leader");
  assert.partialDeepStrictEqual(decide([forced, cluster([a, b, c])], self), {
    leader: peer("c"),
    request: { formerId: 1n },
  });
  assert.equal(causeOf([forced, cluster([a, b, c])], { id: 8n }), "two-clusters");
});
