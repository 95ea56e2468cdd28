// `keelson export`: prints keys as JSON Lines.
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { Socket } from "node:net";
import type { Command } from "commander";
import { Client } from "../../../client/index.ts";
import { errorNameOf, PAGE_SIZES } from "../../../client/internal/index.ts";
import { DATA_BYTES_MAX } from "../../../platform/input/index.ts";
import { writeStderr, writeStdout } from "../../../platform/terminal/index.ts";
import { ConfigError } from "../../flags.ts";
import { connectionOptions } from "../connect.ts";
import { CommandFailure, DatabaseCommand, type DatabaseFlags, inSession, type Session } from "../session.ts";
import { formatRecord, IMPORT_KEYS_MAX, keyCount } from "../transfer/key-file.ts";
import { formatBytes } from "../units.ts";

const HELP = `
Examples:
  keelson export          all keys
  keelson export config/  keys with the prefix config/

Each line is {"key":"...","value":"..."}. Bytes that are not UTF-8 go into
"key_base64" or "value_base64" instead. Keys with a lease, such as locks, are
skipped. Redirect the output to a file, and load it with \`keelson import\`.`;

/**
 * `Client.list` sizes each page by the previous page's values. With its default of 1,000 keys, a run of 1 MB values
 * after small ones would arrive in one 1 GB response, which would time out.
 */
const PAGE_KEYS_MAX = 128;
const CHUNK_CHARS = 64 * 1024;

export function exportCommand(): Command {
  return new DatabaseCommand("export")
    .description("Prints keys and values as JSON Lines, sorted by key and read at one revision.")
    .argument("[prefix]", "export only the keys with this prefix")
    .addHelpText("after", HELP)
    .action(async (prefix: string | undefined, flags: DatabaseFlags, command: Command) => {
      const isGiven = (name: string): boolean => command.getOptionValueSource(name) === "cli";
      if (isGiven("hex") || (isGiven("writeOut") && ["fields", "table"].includes(flags.writeOut)))
        throw new ConfigError("export always prints JSON Lines; remove --hex and --write-out");
      await inSession(flags, (session) => exportKeys(session, prefix ?? ""));
    });
}

async function exportKeys({ flags }: Session, prefix: string): Promise<void> {
  await using client = new Client(connectionOptions(flags.endpoints, flags));
  client.connection.pageSizes = { ...PAGE_SIZES, pairsMax: PAGE_KEYS_MAX };
  let exported = 0;
  let leased = 0;
  let bytes = 0;
  let chunk = "";
  try {
    for await (const kv of client.list(prefix)) {
      if (kv.lease !== 0n) {
        leased++;
        continue;
      }
      exported++;
      chunk += formatRecord(kv);
      if (chunk.length < CHUNK_CHARS) continue;
      bytes += await writeOutput(chunk);
      chunk = "";
    }
    bytes += await writeOutput(chunk);
  } catch (error) {
    if (exported > 0) writeStderr("The export is incomplete; discard its output.\n");
    if (errorNameOf(error) !== "compacted") throw error;
    throw new CommandFailure(
      "the revision being exported has been compacted; run the export again, or keep more history",
    );
  }
  writeStderr(`Exported ${keyCount(exported)}; skipped ${keyCount(leased)} with a lease\n`);
  if (bytes > DATA_BYTES_MAX || exported > IMPORT_KEYS_MAX) {
    const limit = `${formatBytes(DATA_BYTES_MAX)} and ${IMPORT_KEYS_MAX} keys`;
    writeStderr(`keelson: warning: import accepts at most ${limit}; split this output between lines to import it\n`);
  }
}

/** Writes to standard output, and waits for a slow reader. Returns the number of bytes. */
async function writeOutput(text: string): Promise<number> {
  const isPipeOrTerminal: boolean = process.stdout instanceof Socket;
  // For a file, process.stdout ignores a partial write, so a full disk could truncate the output without an error.
  if (!isPipeOrTerminal) writeFileSync(process.stdout.fd, text);
  else if (!writeStdout(text)) await once(process.stdout, "drain");
  return Buffer.byteLength(text);
}
