// `keelson import`: writes the keys of a file to the cluster.
import type { Command } from "commander";
import { printable } from "../../../base/index.ts";
import { RpcError } from "../../../client/index.ts";
import { DATA_BYTES_MAX, InputError, readText } from "../../../platform/input/index.ts";
import { StatusLines, writeStderr } from "../../../platform/terminal/index.ts";
import { ConfigError } from "../../flags.ts";
import { type Field, formatCell, type Rendering } from "../output/rendering.ts";
import {
  CommandFailure,
  DatabaseCommand,
  type DatabaseFlags,
  inSession,
  type Session,
  untilInterrupted,
} from "../session.ts";
import { Importer } from "../transfer/importer.ts";
import { describeEntry, type Entry, formatKeyCount, IMPORT_KEYS_MAX, parseKeyFile } from "../transfer/key-file.ts";
import { formatBytes } from "../units.ts";

interface ImportFlags extends DatabaseFlags {
  readonly dryRun?: boolean;
  readonly overwrite: boolean;
}

const HELP = `
Examples:
  keelson import config.jsonl --dry-run
  keelson import config.jsonl
  keelson import old.jsonl --no-overwrite
  etcdctl get config/ --prefix -w json | keelson import -
  consul kv export config/ | keelson import -

The whole input is validated before the first write. The size limit is ${formatBytes(DATA_BYTES_MAX)}
and ${IMPORT_KEYS_MAX} keys. Unchanged keys, and keys that have a lease in the input or in
the cluster, are skipped. After a failure, it is safe to run the import again.

Keys are written in input order, in atomic batches of up to 128 keys and 1 MiB. After
SIGINT or SIGTERM, the command waits up to --command-timeout for the current batch,
and reports what was written. A value, plus twice its key, plus about 50 bytes, must
fit the server's --max-request-bytes. A dry run checks neither this limit nor your
write permissions.

From etcdctl, output that was truncated by --limit is rejected. A response without
any values may come from --keys-only, so it can create empty keys but not erase values.

A record with a "flags" field is read as Consul's, and its value is decoded from base64,
so keep that field if you edit the file. Consul's flags, namespaces and partitions are
not imported.

Exit status: 1 the import failed or was interrupted; 2 the input is invalid, and
nothing was written.`;

export function importCommand(): Command {
  return new DatabaseCommand("import")
    .description(
      "Imports the output of `keelson export`, `etcdctl get -w json` or `consul kv export`. An import never deletes a key.",
    )
    .argument("[file]", "input file; use - or omit the file to read standard input")
    .option("--dry-run", "list the keys that would change, and write nothing")
    .option("--no-overwrite", "only create missing keys, and skip the keys that exist")
    .addHelpText("after", HELP)
    .action(async (file: string | undefined, flags: ImportFlags) => {
      if (file === undefined && process.stdin.isTTY)
        throw new ConfigError("import needs a file, or - to read standard input");
      await inSession(flags, async (session) => {
        const entries = await readEntries(file ?? "-");
        if (entries.length === 0) writeStderr("keelson: warning: the input has no keys\n");
        warnAboutDroppedFlags(entries);
        await importEntries(session, entries, flags);
      });
    });
}

async function readEntries(file: string): Promise<readonly Entry[]> {
  if (file === "-") process.stdin.ref?.(); // reading a password from the pipe has unreferenced it
  try {
    const text = await readText(file, { requiresEnd: true });
    return parseKeyFile(text, (warning) => writeStderr(`keelson: warning: ${warning}\n`));
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    const source = file === "-" ? "standard input" : printable(file);
    const line = error.line === undefined ? "" : `line ${error.line}: `;
    throw new ConfigError(`cannot import ${source}: ${line}${error.message}`);
  }
}

function warnAboutDroppedFlags(entries: readonly Entry[]): void {
  const flagged = entries.filter(({ hasFlags }) => hasFlags);
  const [first] = flagged;
  if (first === undefined) return;
  const keys = `${formatKeyCount(flagged.length)}, starting with ${describeEntry(first)}`;
  writeStderr(`keelson: warning: Consul's flags cannot be stored; non-zero flags are dropped from ${keys}\n`);
}

async function importEntries(
  session: Session,
  entries: readonly Entry[],
  { dryRun = false, overwrite }: ImportFlags,
): Promise<void> {
  const { signal, stop } = untilInterrupted();
  const importer = new Importer(session.connection, entries, signal, { overwrite });
  const status = new StatusLines(process.stderr);
  status.showPeriodically(() => [importer.progress()]);
  try {
    await importer.plan();
    checkMissingValues(importer, status);
    if (!dryRun && importer.changes.size > 0) {
      status.show([`Writing ${formatKeyCount(importer.changes.size)}`]);
      await importer.write();
    }
  } catch (error) {
    if (error instanceof ConfigError) throw error;
    status.print(`${importer.describeFailure(error)} It is safe to run the import again.`);
    if (signal.aborted) throw new CommandFailure("the import was interrupted");
    if (error instanceof RpcError && error.advice !== undefined)
      throw new CommandFailure(`${error.message}; ${error.advice}`);
    throw error;
  } finally {
    status.close();
    stop();
  }
  session.print(importRendering(importer, { dryRun }));
}

/** Input that may come from --keys-only can create empty keys, with a warning, but must not erase a value. */
function checkMissingValues({ changes }: Importer, status: StatusLines): void {
  const ambiguous = [...changes.keys()].filter(({ mayBeKeyOnly }) => mayBeKeyOnly);
  if (ambiguous.length === 0) return;
  const problem = "no key in the output of etcdctl has a value";
  const erased = ambiguous.find((entry) => changes.get(entry) === "update");
  if (erased !== undefined)
    throw new ConfigError(
      `${problem}, so the import would erase the value of ${describeEntry(erased)}; run etcdctl get without --keys-only. If all values are really empty, add "value":"" to one key`,
    );
  status.print(`keelson: warning: ${problem}; if that is unexpected, run etcdctl get without --keys-only`);
}

/** Renders the counts, after the list of changes in a dry run. */
function importRendering(importer: Importer, { dryRun }: { readonly dryRun: boolean }): Rendering {
  const counts = importer.counts();
  const changes = dryRun ? [...importer.changes] : [];
  return {
    simple: (hex) => {
      const { created, updated, unchanged, existing, leasedInInput, leasedInTarget } = counts;
      const list = changes.map(([{ key }, action]) => `${action} ${formatCell(key, hex)}\n`).join("");
      const changed = dryRun
        ? `Dry run: ${created} to create, ${updated} to update`
        : `${created} created, ${updated} updated`;
      const existingText = existing === undefined ? "" : `, ${existing} skipped as existing`;
      const leased = leasedInInput + leasedInTarget;
      const leasedBreakdown = leased === 0 ? "" : ` (${leasedInInput} in the input, ${leasedInTarget} in the target)`;
      return `${list}${changed}, ${unchanged} unchanged${existingText}, ${leased} skipped with a lease${leasedBreakdown}\n`;
    },
    json: () => {
      if (!dryRun) return counts;
      return { ...counts, changes: changes.map(([{ key }, action]) => ({ action, key: key.toString("base64") })) };
    },
    fields: () => ({ list: [...changes.map(([{ key }, action]): Field => [action, key]), ...Object.entries(counts)] }),
  };
}
