// Tests a member that restarts on a full disk. test/server/storage/full-disk.e2e.test.ts tests a single-member cluster
// on real files.
import assert from "node:assert/strict";
import { test } from "node:test";
import { startReadOnlyMember } from "../../../src/db/member/index.ts";
import { SERVE_DEFAULTS } from "../../../src/lab/engine/index.ts";
import { RunClock } from "../../support/memory/clock.ts";
import { MemberDisk } from "../../support/memory/disk.ts";

async function linearizeAmong(ids: readonly bigint[]): Promise<void> {
  const clock = new RunClock();
  const firstMembers = ids.map((id) => ({ id, name: `m${id}`, peerUrls: [`http://m${id}:2380`], clientUrls: [] }));
  const disk = new MemberDisk({ clusterId: 7n, memberId: 1n, firstMembers });
  using storage = disk.open({ clock, nonce: 1, storeBytes: () => 0 });
  const running = startReadOnlyMember(
    { ...SERVE_DEFAULTS, name: "m1", advertiseClientUrls: [] },
    { clock, storage, api: { serve: () => undefined, close: () => Promise.resolve() } },
  );
  await running.member.linearize().finally(() => running.stop());
}

test("a read-only member serves linearizable reads only if it is the only voter", async () => {
  await linearizeAmong([1n]);
  await assert.rejects(linearizeAmong([1n, 2n, 3n]), {
    code: "unavailable",
    message: /only serves serializable reads$/,
  });
});
