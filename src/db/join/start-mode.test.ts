import assert from "node:assert/strict";
import { test } from "node:test";
import { startModeOf, startModeWithData } from "./start-mode.ts";

const [A, B, C] = ["http://a", "http://b", "http://c"];
const AUTO = {
  initialClusterState: "auto",
  forceNewCluster: false,
  initialAdvertisePeerUrls: [A],
  initialCluster: ["a", "b"],
} as const;
const SOUND = { removed: false, peerUrls: [A] };

test("at startup, a removal overrides --force-new-cluster, which overrides a corrupt or diverged flag", () => {
  const unfit = { ...SOUND, unfit: "corrupt" } as const;
  const forcing = { ...AUTO, forceNewCluster: true };
  assert.equal(startModeOf({ ...unfit, removed: true }, forcing), "removed");
  assert.equal(startModeOf(unfit, forcing), "forcing");
  assert.equal(startModeOf(unfit, AUTO), "unfit");
  assert.equal(startModeOf(unfit, { ...AUTO, initialClusterState: "existing" }), "restart");
  assert.equal(startModeOf({ ...SOUND, unfit: "rolled-back" }, { ...AUTO, initialClusterState: "existing" }), "unfit");
  for (const initialClusterState of ["auto", "existing"] as const)
    assert.equal(startModeOf({ ...unfit, forked: true }, { ...AUTO, initialClusterState }), "forked");
  assert.equal(startModeOf({ ...SOUND, forked: true }, forcing), "forcing");
  assert.equal(
    startModeOf({ ...SOUND, forcing: true }, AUTO),
    "forcing",
    "an interrupted --force-new-cluster resumes without the flag",
  );
});

test("a member counts as moved only if its peer URLs match neither its last startup nor its log", () => {
  const startMode = (last: string[] | undefined, ownUrls: string[]) =>
    startModeWithData({ ...SOUND, peerUrls: last }, AUTO, { ownUrls, beganAndIsAlone: false });
  assert.equal(startMode([B], [B]), "moved");
  assert.equal(startMode([B], [A, C]), "restart", "member update came first");
  assert.equal(startMode([A, C], [B]), "restart", "the flag was stale at the last start, too");
  assert.equal(startMode(undefined, [B]), "restart", "an earlier release has recorded no URLs");
});

test("a single-member cluster enters the 'growing' startup state only once", () => {
  const startMode = (marks: object) =>
    startModeWithData({ ...SOUND, ...marks }, { ...AUTO, growsFromOne: true }, { ownUrls: [], beganAndIsAlone: true });
  assert.deepEqual([startMode({}), startMode({ isRelocating: true })], ["growing", "restart"]);
});
