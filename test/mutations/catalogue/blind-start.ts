// Injected bugs in member startup.
// A language model wrote them from the product's code, without reading the simulator or this catalogue.
import type { PlantedBug } from "../planted-bug.ts";

const BUGS: readonly Pick<PlantedBug, "name" | "kind" | "does" | "patches">[] = [
  {
    name: "identity-synced-after-rename",
    kind: "D",
    does: "a small file is renamed into place before its content is synced",
    patches: [
      {
        file: "src/server/identity/durable-file.ts",
        find: "files.sync(temporary);\n  beforeReplacing?.();\n  files.rename(temporary, file);",
        replace: "beforeReplacing?.();\n  files.rename(temporary, file);\n  files.sync(file);",
      },
    ],
  },
  {
    name: "identity-moved-with-the-rest",
    kind: "L",
    does: "a removed member's identity file is quarantined together with its store instead of last",
    patches: [
      { file: "src/server/identity/move-to-quarantine.ts", find: "except: [identity, wal]", replace: "except: [wal]" },
    ],
  },
  {
    name: "log-noted-before-created",
    kind: "L",
    does: "the identity records that the log exists before the log is on disk",
    patches: [
      {
        file: "src/server/storage/data-files.ts",
        find: "if (!repairsFreeSpace) await disk.perform(repairs);",
        replace:
          "if (recovered.created) record.openedLog({ forced: config.forceNewCluster });\n  if (!repairsFreeSpace) await disk.perform(repairs);",
      },
    ],
  },
  {
    name: "lagging-peer-vouches-for-newness",
    kind: "D",
    does: "a lagging peer is trusted when it reports that an empty member has never run",
    patches: [
      {
        file: "src/server/start/first-start.ts",
        find: 'if (!isPublished(answering)) return "nothing";',
        replace: 'if (answer.members.length === 0) return "nothing";',
      },
    ],
  },
  {
    name: "catching-up-not-read-back",
    kind: "S",
    does: "the catchingUp flag is dropped when the identity file is read",
    patches: [
      {
        file: "src/server/identity/identity-file.ts",
        find: "...(catchingUp === true && { catchingUp }),",
        replace: "",
      },
    ],
  },
  {
    name: "half-blank-is-enough",
    kind: "D",
    does: "exactly half of the initial members being empty counts as a majority",
    patches: [
      {
        file: "src/server/start/first-start.ts",
        find: "blank > (others.length + 1) / 2",
        replace: "blank >= (others.length + 1) / 2",
      },
    ],
  },
  {
    name: "verdict-before-all-were-asked",
    kind: "D",
    does: "an empty initial member decides whether to start after querying only a majority of its peers",
    patches: [
      {
        file: "src/server/start/await-first-start.ts",
        find: "answers.size === others.length",
        replace: "answers.size >= others.length / 2",
      },
    ],
  },
  {
    name: "join-trusts-first-answer",
    kind: "D",
    does: "a joining member uses the first member list that contains it, even if another shows its ID has run",
    patches: [
      {
        file: "src/server/start/bootstrap.ts",
        find: "found.find(({ entry }) => entry.clientUrls.length > 0) ?? found[0]",
        replace: "found[0]",
      },
    ],
  },
  {
    name: "force-applied-at-every-start",
    kind: "S",
    does: "--force-new-cluster is applied at every startup instead of once",
    patches: [{ file: "src/db/join/start-mode.ts", find: " && marks.forced !== true", replace: "" }],
  },
  {
    name: "drawn-id-forgotten-before-identity",
    kind: "L",
    does: "the generated member ID is deleted before the identity file is written",
    patches: [
      {
        file: "src/server/start/auto-start.ts",
        find: "const record = MemberRecord.create(layout.identity, identity, files);\n    deleteProvisionalId(layout, files);",
        replace:
          "deleteProvisionalId(layout, files);\n    const record = MemberRecord.create(layout.identity, identity, files);",
      },
    ],
  },
];

export const blindStartBugs: readonly PlantedBug[] = BUGS.map((bug, at) => ({
  ...bug,
  system: "join",
  number: 620 + at,
  ceiling: 300,
}));
