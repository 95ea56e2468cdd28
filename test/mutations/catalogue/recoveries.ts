// Injected bugs in the recovery of a lost cluster, with --force-new-cluster or from a backup.
import type { PlantedBug } from "../planted-bug.ts";

const FORCING = "src/server/storage/forced-log.ts";

const BUGS: readonly Pick<PlantedBug, "name" | "does" | "patches">[] = [
  {
    name: "forcing-drops-log-tail",
    does: "--force-new-cluster drops the entries that the member does not know to be committed",
    patches: [{ file: FORCING, find: "= withAllCommitted(storage.recovered);", replace: "= storage.recovered;" }],
  },
  {
    name: "forcing-keeps-revision",
    does: "--force-new-cluster does not raise the revision",
    patches: [
      {
        file: FORCING,
        find: "return !isOnlyVoter(nodeIdOf(identity.memberId), storage);",
        replace: "return false;",
      },
    ],
  },
  {
    name: "recovery-raises-by-constant",
    does: "a recovery skips a fixed number of revisions, so a second recovery from the same data repeats them",
    patches: [
      {
        file: "src/db/replica/cluster/first-revision.ts",
        find: "Math.max(REVISIONS_PER_MS * elapsedMs, aboveData)",
        replace: "revision + REVISION_BUMP",
      },
    ],
  },
  {
    name: "served-before-history-begins",
    does: "a recovered member serves serializable reads before the revision is raised",
    patches: [
      {
        file: "src/db/member/availability.ts",
        find: "if (!replica.awaitsHistory) return undefined;",
        replace: "if (config.rootPasswordHash === undefined || !replica.awaitsHistory) return undefined;",
      },
    ],
  },
];

export const recoveryBugs: readonly PlantedBug[] = BUGS.map((bug, at) => ({
  ...bug,
  system: "join",
  kind: "S",
  number: 580 + at,
  ceiling: 200,
  seed: 4,
}));
