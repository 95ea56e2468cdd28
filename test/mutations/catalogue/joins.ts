// Injected bugs in bootstrapping, joining and repairing a cluster. They run in the `join` system.
import type { PlantedBug } from "../planted-bug.ts";

const DECISION = "src/db/join/decision.ts";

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
    name: "silence-counts-as-empty",
    number: 503,
    does: "an initial member bootstraps a cluster without the peers that do not respond",
    patches: [{ file: DECISION, find: "if (silent.length > 0)", replace: "if (false)" }],
    kind: "S",
    ceiling: 100,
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
        find: 'if ("id" in answer) {\n      if (onLate',
        replace: 'if (command.type === "put") return Promise.resolve({});\n    if ("id" in answer) {\n      if (onLate',
      },
    ],
    kind: "D",
    ceiling: 100,
  },
  {
    name: "moved-directory-restarts",
    number: 542,
    kind: "S",
    does: "a data directory that was moved to a new address is treated as an ordinary restart",
    patches: [
      {
        file: "src/server/start/open-data.ts",
        find: 'if (config.initialClusterState === "auto")',
        replace: "if (false)",
      },
    ],
    ceiling: 1000,
  },
  {
    name: "split-member-keeps-serving",
    number: 572,
    kind: "D",
    does: "a sole voter reports that it has split from its cluster, but still serves clients",
    patches: [
      { file: "src/db/member/availability.ts", find: "if (peers.hasSplit?.() === true)", replace: "if (false)" },
    ],
    ceiling: 1000,
  },
];

export const joinBugs: readonly PlantedBug[] = bugs.map((bug) => ({ ...bug, system: "join" }));
