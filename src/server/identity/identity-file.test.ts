import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import {
  isForcing,
  type MemberIdentity,
  markCaughtUp,
  noteStart,
  readIdentity,
  writeIdentity,
} from "./identity-file.ts";

const IDENTITY: MemberIdentity = {
  clusterId: 7n,
  memberId: 1n,
  firstMembers: [],
  foundMembers: [],
  logCreated: true,
  removed: false,
};

function written(identity: MemberIdentity): string {
  const file = path.join(temporaryDirectory(), "member", "identity.json");
  writeIdentity(file, identity);
  return file;
}

test("a member that restarts before its first catch-up still has to catch up", () => {
  const file = written({ ...IDENTITY, catchingUp: true });
  assert.equal(readIdentity(file)?.catchingUp, true);
  markCaughtUp(file);
  assert.deepEqual(readIdentity(file), IDENTITY);
});

test("--force-new-cluster applies once while it stays set, and again after a start without it", () => {
  const file = written(IDENTITY);
  const forces = [true, true, false, true].map((forceNewCluster) => {
    const identity = readIdentity(file) ?? assert.fail("the identity is gone");
    noteStart(file, identity, { forced: forceNewCluster });
    return isForcing(identity, { forceNewCluster });
  });
  assert.deepEqual(forces, [true, false, false, true]);
});
