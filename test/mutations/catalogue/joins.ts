// Injected bugs in --initial-cluster-state=auto. They run in the `join` system.
import type { PlantedBug } from "../planted-bug.ts";

const DECISION = "src/db/join/decision.ts";
const ADMISSION = "src/db/join/admission.ts";
const ANNOUNCER = "src/db/member/announcer.ts";
const ADMIT = "src/db/member/admit-newcomer.ts";

const bugs: readonly Omit<PlantedBug, "system">[] = [
  {
    name: "ids-derived-from-urls",
    number: 500,
    does: "an empty member derives its ID from its flags, so it reuses the ID of its lost predecessor",
    patches: [
      {
        file: "src/server/start/auto-start.ts",
        find: "ports.files, ports.runtime)",
        replace: "ports.files, { randomBytes: (length) => Buffer.alloc(length, config.name) })",
      },
    ],
    kind: "S",
    ceiling: 100,
  },
  {
    name: "unpublished-voter-id-handed-out",
    number: 501,
    does: "the leader gives a joining member the ID of a voter that has never published its attributes",
    patches: [{ file: ADMISSION, find: " && !voters.includes(id);", replace: ";" }],
    kind: "S",
    ceiling: 500,
  },
  {
    name: "seeds-not-confirmed",
    number: 502,
    does: "an initial member bootstraps without waiting for the others to confirm the member IDs",
    patches: [{ file: DECISION, find: "if (unconfirmed.length > 0)", replace: "if (false)" }],
    kind: "S",
    ceiling: 2000,
  },
  {
    name: "silence-counts-as-empty",
    number: 503,
    does: "an initial member bootstraps a cluster without the peers that do not respond",
    patches: [{ file: DECISION, find: "if (silent.length > 0)", replace: "if (false)" }],
    kind: "S",
    ceiling: 100,
  },
  {
    name: "no-announcements",
    number: 504,
    does: "a joining member ignores announcements from existing members",
    patches: [
      { file: "src/db/join/newcomer.ts", find: "if (isNew && this.known.length < PEERS_MAX)", replace: "if (false)" },
    ],
    kind: "S",
    ceiling: 100,
  },
  {
    name: "id-handed-out-before-its-name",
    number: 505,
    does: "the leader gives a joining member its ID as soon as the ID is added, before its name is recorded",
    patches: [
      { file: ADMISSION, find: 'isLearner, by: "cluster" } }', replace: 'isLearner, by: "cluster" }, admits: newId }' },
    ],
    kind: "S",
    ceiling: 500,
  },
  {
    name: "removal-without-replaces",
    number: 506,
    does: "the leader removes any member with the joining member's URL, so a late request removes its successor",
    patches: [{ file: ADMISSION, find: "if (id !== request.replaces)", replace: "if (false)" }],
    kind: "S",
    ceiling: 1000,
  },
  {
    name: "connected-member-replaced",
    number: 507,
    does: "the leader replaces a member that is connected",
    patches: [{ file: ADMISSION, find: "if (isConnected(id))", replace: "if (false)" }],
    kind: "S",
    ceiling: 100,
  },
  {
    name: "admission-without-quorum",
    number: 508,
    does: "the leader starts to admit a member without confirming its quorum",
    patches: [{ file: ADMIT, find: "await member.linearize();", replace: "" }],
    kind: "S",
    ceiling: 10_000,
  },
  {
    name: "seed-begins-alone",
    number: 510,
    does: "a late initial member adopts the cluster's ID, but bootstraps as its only member",
    patches: [
      {
        file: DECISION,
        find: "firstMembers: members, isLate: true",
        replace: "firstMembers: members.filter(({ id }) => id === self.id), isLate: true",
      },
    ],
    kind: "S",
    ceiling: 100,
  },
  {
    name: "put-acknowledged-when-proposed",
    number: 511,
    does: "a member acknowledges a put before it is committed",
    patches: [
      {
        file: "src/db/member/replicated-member.ts",
        find: 'if ("id" in answer) return this.waitIn(this.proposals',
        replace:
          'if (command.type === "put") return Promise.resolve({});\n    if ("id" in answer) return this.waitIn(this.proposals',
      },
    ],
    kind: "D",
    ceiling: 100,
  },
  {
    name: "unlisted-seed-not-notified",
    number: 513,
    does: "members don't announce themselves to an initial member whose former ID was removed",
    patches: [{ file: ANNOUNCER, find: "[...known, ...seeds.filter((seed) => seed.name !== name)]", replace: "known" }],
    kind: "S",
    ceiling: 5000,
  },
  {
    name: "announcements-wait-for-the-timeout",
    number: 514,
    does: "a member announces itself to a vanished initial member only after their connection times out",
    patches: [{ file: ANNOUNCER, find: "const SILENT_MS = 1500;", replace: "const SILENT_MS = 60_000;" }],
    kind: "S",
    ceiling: 1000,
  },
  {
    name: "removed-learner-keeps-its-leader",
    number: 515,
    does: "a member that is removed during catch-up still assumes it has a leader, and ignores its removal",
    patches: [
      { file: "src/db/member/start-member.ts", find: "!hasLeader(parts)", replace: "replica.leader === undefined" },
    ],
    kind: "L",
    ceiling: 5000,
  },
  {
    name: "silent-newcomer-promoted",
    number: 516,
    does: "a leader with nothing committed at its last tick promotes a joining member that has never responded",
    patches: [{ file: "src/db/replica/cluster/leader-membership.ts", find: "match > 0 && ", replace: "" }],
    kind: "L",
    // The bug survives this many seeds, because the join request must arrive before the first commit.
    ceiling: 300,
  },
];

export const joinBugs: readonly PlantedBug[] = bugs.map((bug) => ({ ...bug, system: "join" }));
