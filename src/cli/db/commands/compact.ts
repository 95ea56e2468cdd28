// `keelson compact`: discards the history before a revision.
import type { Command } from "commander";
import { writeStdout } from "../../../platform/terminal/index.ts";
import { KV } from "../../../protocol/etcd/proto/index.ts";
import { integer } from "../../flags.ts";
import { DatabaseCommand, type DatabaseFlags } from "../session.ts";

const HELP = `
After compaction, reads and watches at earlier revisions fail. The latest value of
each key is kept. The store reuses the freed space for new writes. To return the
space to the file system, run \`keelson defrag\`.`;

export function compactCommand(): Command {
  return new DatabaseCommand("compact")
    .alias("compaction")
    .description("Discards the history of all keys before a revision.")
    .argument("<revision>", "oldest revision to keep", integer({ from: 0, to: Number.MAX_SAFE_INTEGER }))
    .option("--physical", "wait until the history is deleted from disk", false)
    .addHelpText("after", HELP)
    .sessionAction(
      async ({ connection, write }, revision: number, flags: DatabaseFlags & { readonly physical: boolean }) => {
        const request = { revision: BigInt(revision), physical: flags.physical };
        const timeoutMs = flags.physical ? Number.POSITIVE_INFINITY : write.timeoutMs;
        await connection.unary(KV.method.compact, request, { ...write, timeoutMs });
        writeStdout(`compacted revision ${revision}\n`);
      },
    );
}
