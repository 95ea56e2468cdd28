// Injected bugs in the defences against a second cluster: the history ID, the check of a sole voter, and the wait for
// all voters after a restart.
import type { PlantedBug } from "../planted-bug.ts";

const SPLIT = "src/db/join/split.ts";

const BUGS: readonly Pick<PlantedBug, "name" | "kind" | "does" | "patches" | "seed">[] = [
  {
    name: "history-id-not-compared",
    kind: "D",
    does: "members with different history IDs accept each other",
    patches: [{ file: "src/db/replica/cluster/history-id.ts", find: "&& one !== other;", replace: "&& false;" }],
  },
  {
    name: "history-id-not-random",
    kind: "D",
    does: "every bootstrap commits the same history ID",
    patches: [
      {
        file: "src/db/replica/cluster/leader-membership.ts",
        find: "historyCommand(this.incarnation)",
        replace: "historyCommand(1)",
      },
    ],
  },
  {
    name: "split-member-keeps-serving",
    kind: "D",
    does: "a sole voter reports that it has split from its cluster, but still serves clients",
    patches: [
      { file: "src/db/member/availability.ts", find: "if (peers.hasSplit?.() === true)", replace: "if (false)" },
    ],
  },
  {
    name: "sole-voter-serves-before-listening",
    kind: "D",
    does: "a sole voter serves its first requests before any announcement can arrive",
    patches: [{ file: "src/server/start/sole-voter.ts", find: "await sleep(clock, LISTEN_MS);", replace: "return;" }],
  },
  {
    name: "announcements-only-with-auto",
    kind: "D",
    does: "without `auto`, a cluster does not announce itself to a missing member",
    patches: [
      {
        file: "src/server/peers/peers.ts",
        find: "this.#announceTimer = this.#startAnnouncing();",
        replace: "if (this.#self.isAuto) this.#announceTimer = this.#startAnnouncing();",
      },
    ],
  },
  {
    name: "source-of-backup-not-recognized",
    kind: "D",
    does: "a restored member does not recognize the cluster that wrote its backup",
    patches: [{ file: SPLIT, find: "[clusterId, restoredFrom, backup]", replace: "[clusterId, backup]" }],
  },
  {
    name: "any-cluster-stops-sole-voter",
    kind: "L",
    does: "a sole voter stops serving for an unrelated cluster that lists its address",
    patches: [{ file: SPLIT, find: "if (!hasCommonOrigin(self, claim))", replace: "if (false)" }],
  },
  {
    name: "first-election-waits-only-with-auto",
    kind: "D",
    does: "without `auto`, members with older volumes elect a leader before the newest member has started",
    patches: [
      {
        file: "src/db/member/config.ts",
        find: "isFirstStart ? 0 :",
        replace: 'isFirstStart || config.initialClusterState !== "auto" ? 0 :',
      },
    ],
  },
];

export const secondClusterBugs: readonly PlantedBug[] = BUGS.map((bug, at) => ({
  ...bug,
  system: "join",
  number: 570 + at,
  ceiling: 1000,
}));
