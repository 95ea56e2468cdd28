import assert from "node:assert/strict";
import { test } from "node:test";
import { standingOf, standingWithData } from "./start-mode.ts";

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
  assert.equal(standingOf({ ...unfit, removed: true }, forcing), "removed");
  assert.equal(standingOf(unfit, forcing), "forcing");
  assert.equal(standingOf(unfit, AUTO), "unfit");
  assert.equal(standingOf(unfit, { ...AUTO, initialClusterState: "existing" }), "restart");
  for (const initialClusterState of ["auto", "existing"] as const)
    assert.equal(standingOf({ ...unfit, forked: true }, { ...AUTO, initialClusterState }), "forked");
  assert.equal(standingOf({ ...SOUND, forked: true }, forcing), "forcing");
  assert.equal(
    standingOf({ ...SOUND, forcing: true }, AUTO),
    "forcing",
    "an interrupted --force-new-cluster resumes without the flag",
  );
});

test("a member counts as moved only if its peer URLs match neither its last startup nor its log", () => {
  const standing = (last: string[] | undefined, ownUrls: string[]) =>
    standingWithData({ ...SOUND, peerUrls: last }, AUTO, { ownUrls, beganAndIsAlone: false });
  assert.equal(standing([B], [B]), "moved");
  assert.equal(standing([B], [A, C]), "restart", "member update came first");
  assert.equal(standing([A, C], [B]), "restart", "the flag was stale at the last start, too");
  assert.equal(standing(undefined, [B]), "restart", "an earlier release has recorded no URLs");
});

test("a single-member cluster enters the 'growing' startup state only once", () => {
  const standing = (marks: object) =>
    standingWithData({ ...SOUND, ...marks }, { ...AUTO, growsFromOne: true }, { ownUrls: [], beganAndIsAlone: true });
  assert.deepEqual([standing({}), standing({ isRelocating: true })], ["growing", "restart"]);
});
