import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { startModeOf } from "../../db/join/index.ts";
import { DirectoryChangedError } from "./directory-watch.ts";
import { identityText, type MemberIdentity, readIdentity } from "./identity-file.ts";
import { MemberRecord } from "./member-record.ts";

const IDENTITY: MemberIdentity = {
  clusterId: 7n,
  memberId: 1n,
  firstMembers: [],
  foundMembers: [],
  logCreated: true,
  removed: false,
};

function created(identity = IDENTITY) {
  const file = path.join(temporaryDirectory(), "member", "identity.json");
  MemberRecord.create(file, identity);
  return { file, open: () => MemberRecord.open(file) ?? assert.fail("the identity is gone") };
}

test("a member that restarts before its first catch-up still has to catch up", () => {
  const { file, open } = created({ ...IDENTITY, catchingUp: true });
  assert.equal(readIdentity(file)?.catchingUp, true);
  open().caughtUp();
  assert.deepEqual(readIdentity(file), IDENTITY);
});

test("--force-new-cluster applies once while it stays set, and again after a start without it", () => {
  const { open } = created();
  const flags = { initialClusterState: "new", initialAdvertisePeerUrls: [], initialCluster: [] } as const;
  const modes = [true, true, false, true].map((forceNewCluster) => {
    const record = open();
    const mode = startModeOf(record.identity, { ...flags, forceNewCluster });
    record.openedLog({ forced: forceNewCluster });
    return mode;
  });
  assert.deepEqual(modes, ["forcing", "restart", "restart", "forcing"]);
});

test("MemberRecord.started and beganForcing report each cleared status flag once", () => {
  const { open } = created({ ...IDENTITY, isCopy: true, unfit: "rolled-back" });
  const settings = { peerUrls: ["http://a"] };
  assert.deepEqual([open().started(settings), open().started(settings)], [["copy", "rolled-back"], []]);
  open().foundUnfit("corrupt");
  assert.deepEqual(open().beganForcing(5n, undefined), ["corrupt"]);
  assert.equal(open().identity.unfit, undefined, "a crash must not leave a sole member that waits for its replacement");
});

test("only a diverged member's identity file uses format version 2, which earlier releases reject", () => {
  const { file, open } = created();
  const version = () => JSON.parse(readFileSync(file, "utf8")).version;
  open().foundFork();
  assert.deepEqual([version(), open().identity.forked], [2, true]);
  open().beganForcing(5n, undefined);
  assert.equal(version(), 1);
});

test("a MemberRecord transition that would break an invariant throws and leaves the file unchanged", () => {
  const { file, open } = created({ ...IDENTITY, logCreated: false });
  const text = readFileSync(file, "utf8");
  assert.throws(() => open().moved(5n), /only a member with a log can be marked as moved/);
  assert.throws(
    () => open().resumed({ type: "resume", epoch: 1n, relocation: [] }, []),
    /only a member that has moved/,
  );
  assert.equal(readFileSync(file, "utf8"), text);
});

test("MemberRecord never overwrites another member's identity file", () => {
  const { file, open } = created();
  const record = open();
  const mounted = identityText({ ...IDENTITY, memberId: 2n });
  writeFileSync(file, mounted);
  assert.throws(() => MemberRecord.create(file, IDENTITY), DirectoryChangedError);
  assert.throws(() => record.caughtUp(), DirectoryChangedError);
  assert.equal(readFileSync(file, "utf8"), mounted);
});

test("an identity file that already breaks an invariant does not prevent startup", () => {
  const { file, open } = created();
  writeFileSync(file, identityText({ ...IDENTITY, isRelocating: true }));
  open().started({ peerUrls: ["http://a"] });
  assert.deepEqual(readIdentity(file)?.peerUrls, ["http://a"]);
});

test("recording a member's removal does not recreate its deleted directory", () => {
  const { file, open } = created();
  const record = open();
  rmSync(path.dirname(file), { recursive: true });
  record.removed();
  assert.equal(existsSync(path.dirname(file)), false);
});

test("a corrupt or unsupported identity file is rejected with a one-line error", () => {
  const { file, open } = created();
  const texts: [string, RegExp][] = [
    ["{", /is damaged/],
    ['{"product":"keelson member","version":1}', /is damaged/],
    ['{"product":"keelson member","version":3}', /format version 3, but this program supports only versions up to 2/],
    [identityText({ ...IDENTITY, unfit: "by a later release" as "corrupt" }), /is intact, but has fields/],
  ];
  for (const [text, expected] of texts) {
    writeFileSync(file, text);
    assert.throws(open, expected);
  }
});
