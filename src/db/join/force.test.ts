import assert from "node:assert/strict";
import { test } from "node:test";
import { livingPeers } from "./force.ts";
import type { IdentifiedReport } from "./reports.ts";

/** Returns the number of peers that prevent --force-new-cluster on member 1 of three. */
function living(...reports: readonly Partial<IdentifiedReport>[]): number {
  const base = { type: "member", clusterId: 7n, members: [], voters: [], isLeader: false, servesJoin: true } as const;
  const answers = reports.map((more) => ({
    peer: { name: "", peerUrls: [] },
    isSeed: true,
    report: { ...base, hasLeader: false, appliedIndex: 0, ...more },
  }));
  return livingPeers({ clusterId: 7n, memberId: 1n, voters: [1n, 2n, 3n] }, answers).length;
}

test("--force-new-cluster is rejected if the cluster has a leader, or a quorum without this member", () => {
  assert.equal(living({ memberId: 2n, hasLeader: true }), 1);
  assert.equal(living({ memberId: 2n, hasLeader: true, epoch: 5n }), 1);
  assert.equal(living({ memberId: 2n }, { memberId: 3n }), 2);
  const lacking = { memberId: 3n, missingCommit: { index: 9, term: 2 } };
  assert.equal(living({ memberId: 2n, logEnd: { index: 8, term: 2 } }, lacking), 0);
  assert.equal(living({ memberId: 2n, logEnd: { index: 9, term: 1 } }, lacking), 0);
  assert.equal(living({ memberId: 2n, logEnd: { index: 9, term: 2 } }, lacking), 2);
  assert.equal(living({ memberId: 2n }, { memberId: 2n }, { memberId: 1n }), 0);
  assert.equal(living({ memberId: 2n, hasLeader: true, clusterId: 8n }), 0);
});
