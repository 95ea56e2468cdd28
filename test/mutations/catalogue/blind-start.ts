// Injected bugs in member startup.
// A language model wrote them from the product's code, without reading the simulator or this catalogue.
import type { PlantedBug } from "../planted-bug.ts";

const BUGS: readonly Pick<PlantedBug, "name" | "number" | "kind" | "does" | "patches">[] = [
  {
    name: "identity-synced-after-rename",
    number: 620,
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
    name: "log-noted-before-created",
    number: 622,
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
    name: "drawn-id-forgotten-before-identity",
    number: 629,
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

export const blindStartBugs: readonly PlantedBug[] = BUGS.map((bug) => ({ ...bug, system: "join", ceiling: 300 }));
