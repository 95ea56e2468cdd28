// Injected bugs in automatic repair under --initial-cluster-state=auto, and in the checks that keep clusters separate.
import type { PlantedBug } from "../planted-bug.ts";

const NEWCOMER = "src/db/join/newcomer.ts";
const REPAIR = "src/db/join/repair.ts";

const BUGS: readonly Pick<PlantedBug, "name" | "kind" | "does" | "patches">[] = [
  {
    name: "newcomer-not-called-back",
    kind: "S",
    does: "the leader admits a process that is not reachable at its advertised URL",
    patches: [
      {
        file: "src/db/join/admission.ts",
        find: "answering.length > 0 && answering.every((id) => id === processId)",
        replace: "true",
      },
    ],
  },
  {
    name: "announcement-for-any-name",
    kind: "S",
    does: "a joining member accepts an announcement for a different member name or cluster token",
    patches: [{ file: NEWCOMER, find: "if (to === name && isOwnCluster)", replace: "if (true)" }],
  },
  {
    name: "moved-directory-restarts",
    kind: "S",
    does: "a data directory that was moved to a new address is treated as an ordinary restart",
    patches: [
      {
        file: "src/server/start/open-data.ts",
        find: 'if (config.initialClusterState === "auto")',
        replace: "if (false)",
      },
    ],
  },
  {
    name: "clone-replaces-running-original",
    kind: "S",
    does: "the leader removes a connected member at the request of its clone",
    patches: [{ file: "src/db/join/admission.ts", find: "if (isConnected(formerId))", replace: "if (false)" }],
  },
  {
    name: "epoch-not-compared",
    kind: "D",
    does: "members of different epochs accept each other",
    patches: [
      {
        file: "src/server/peers/peers.ts",
        find: "return peerClusterId(self.identity);",
        replace: "return self.identity.clusterId;",
      },
    ],
  },
  {
    name: "conflicting-cluster-ignored",
    kind: "S",
    does: "a member stays ready although a larger cluster also lists it as a member",
    patches: [
      {
        file: "src/db/join/conflicting-cluster.ts",
        find: "return runningVoters > self.runningVoters;",
        replace: "return false;",
      },
    ],
  },
  {
    name: "rolled-back-member-not-notified",
    kind: "L",
    does: "the leader does not repair a member that has lost acknowledged entries",
    patches: [{ file: REPAIR, find: "if (lost !== undefined)", replace: "if (false)" }],
  },
  {
    name: "corrupt-alarm-outlives-its-member",
    kind: "L",
    does: "the CORRUPT alarm stays after its member was replaced",
    patches: [{ file: REPAIR, find: " ?? clearStaleAlarm(health)", replace: "" }],
  },
  {
    name: "move-id-not-stored",
    kind: "L",
    does: "a moved member generates a new random ID at each startup, so it misses the epoch that included it",
    patches: [
      {
        file: "src/server/start/moved.ts",
        find: "record.moved(moveId);",
        replace: "",
      },
    ],
  },
  {
    name: "fork-forgotten-at-restart",
    kind: "S",
    does: "a member whose log has diverged starts normally after a restart",
    patches: [{ file: "src/db/member/start-member.ts", find: "storage.markForked()", replace: "undefined" }],
  },
  {
    name: "late-volume-not-noticed",
    kind: "L",
    does: "a waiting member never reads its log directory again",
    patches: [
      { file: "src/server/identity/directory-watch.ts", find: "logSummary(layout, files) !== log", replace: "false" },
    ],
  },
  {
    name: "former-log-refused",
    kind: "L",
    does: "a log that belongs to a member's former ID permanently prevents it from starting",
    patches: [{ file: "src/server/start/open-data.ts", find: "return isFormer", replace: "return false" }],
  },
  {
    name: "corrupt-member-stays-beyond-budget",
    kind: "L",
    does: "a corrupt member that has exhausted its repair budget keeps its ID, so its alarm stays active",
    patches: [{ file: "src/db/member/find-cluster.ts", find: "if (mustLeave)", replace: "if (false)" }],
  },
  {
    name: "restart-admits-removed-member",
    kind: "S",
    does: "a restarting voter is counted as lost, so a removed member is allowed to join",
    patches: [
      {
        file: "src/db/join/repair.ts",
        find: "const lost = [...dead,",
        replace: "const lost = [...health.members.filter((id) => !health.connected.includes(id)),",
      },
    ],
  },
];

export const repairBugs: readonly PlantedBug[] = BUGS.map((bug, at) => ({
  ...bug,
  system: "join",
  number: 540 + at,
  ceiling: 1000,
}));
