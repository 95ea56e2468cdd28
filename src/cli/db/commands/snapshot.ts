// `keelson snapshot`: backups.
import { createHash } from "node:crypto";
import { existsSync, statSync } from "node:fs";
import { Command } from "commander";
import { isSystemError, messageOf, printable } from "../../../base/index.ts";
import { MaintenanceCalls } from "../../../client/index.ts";
import { SnapshotFile } from "../../../client/internal/index.ts";
import { hasRunningMember } from "../../../embedded/run/index.ts";
import { writeStderr, writeStdout } from "../../../platform/terminal/index.ts";
import { Maintenance } from "../../../protocol/etcd/proto/index.ts";
import {
  holdsMember,
  loadConfig,
  readPosition,
  restoreSnapshot,
  type ServerConfig,
  withOfflineBackup,
} from "../../../server/index.ts";
import { continueWhenOutputIsClosed } from "../../closed-output.ts";
import { ConfigError, integer } from "../../flags.ts";
import { manualPage, programName } from "../../package.ts";
import { restoreAdvice } from "../../server/start-advice.ts";
import { connectTo } from "../connect.ts";
import { findCurrentEndpoint } from "../each-endpoint.ts";
import { TransferDisplay } from "../output/transfer-display.ts";
import {
  CommandFailure,
  DatabaseCommand,
  type DatabaseFlags,
  inSession,
  reportFailure,
  type Session,
  TERMINATING_SIGNALS,
  untilInterrupted,
} from "../session.ts";
import { type SaveTarget, saveInSeries, seriesIn } from "../snapshot-series.ts";

const INTERRUPTED = "interrupted; no snapshot is saved";

const HELP = `
The file appears under its name only when it is complete, verified and synced.
A snapshot is the store of one member. With several endpoints, the command uses
one that passes a linearizable read, and names it on standard error.

--data-dir asks the embedded member that runs there. If there is none, it reads
the store and the log of a stopped member, and changes neither.

With --keep, <file> is a directory, and the snapshot is named by the time in UTC.
Older ones are deleted only after the new one is saved. The last snapshot of
another cluster stays, so an empty cluster never displaces the data of a lost one.

With --make-room, the oldest ones are deleted first if the new one wouldn't fit.
The last snapshot of each cluster always stays.

Examples:
  keelson snapshot save backup.db
  keelson snapshot save /var/backups/keelson --keep 168
  keelson snapshot save m1.db --data-dir /var/lib/keelson`;

export function snapshotCommand(): Command {
  return new Command("snapshot")
    .description("Saves the store of a member to a file, and restores members from it.")
    .addCommand(saveCommand())
    .addCommand(restoreCommand())
    .addCommand(revisionCommand());
}

function saveCommand(): Command {
  return new DatabaseCommand("save")
    .summary("save a member's store to a file")
    .description("Saves the current store of a member to a file.")
    .argument("<file>", "file to write; an existing one is replaced")
    .option("--keep <n>", "save into a directory, and keep its newest n snapshots", integer({ from: 1, to: 1e6 }))
    .option("--make-room", "with --keep: keep fewer snapshots if the disk has no room for the new one", false)
    .option("--wal-dir <directory>", "with --data-dir: --wal-dir of that member, if set")
    .addHelpText("after", HELP)
    .action(async (file: string, flags: DatabaseFlags & OfflineFlags & SeriesFlags) => {
      const { keep, makeRoom } = flags;
      if (makeRoom && keep === undefined) throw new ConfigError("snapshot save: --make-room needs --keep");
      if (keep === undefined && isDirectory(file))
        throw new ConfigError(`snapshot save: ${file} is a directory; name a file, or add --keep`);
      if (flags.walDir !== undefined && flags.dataDir === undefined)
        throw new ConfigError("snapshot save: --wal-dir needs --data-dir");
      continueWhenOutputIsClosed();
      const saveBy = (write: (target: SaveTarget) => Promise<void>): Promise<void> =>
        keep === undefined ? write({ path: file }) : saveInSeries(file, { keep, makeRoom, save: write });
      if (flags.dataDir !== undefined && !(await hasRunningMember(flags.dataDir)))
        return saveBy((target) => saveOffline(target, flags)).catch(reportFailure);
      await inSession(flags, async (session) => {
        const { endpoints } = session.flags;
        if (endpoints.length === 1) return saveBy((target) => save(session, target));
        const endpoint = await findCurrentEndpoint(session);
        writeStderr(`keelson: saving the snapshot from ${printable(endpoint)}\n`);
        const connection = connectTo([endpoint], session.flags);
        await saveBy((target) => save({ ...session, connection }, target)).finally(() => connection.close());
      });
    });
}

interface SeriesFlags {
  readonly keep?: number;
  readonly makeRoom: boolean;
}

interface OfflineFlags {
  readonly dataDir?: string;
  readonly walDir?: string;
}

async function saveOffline({ path, reserve }: SaveTarget, flags: OfflineFlags): Promise<void> {
  await withOfflineBackup(offlineConfig(flags), async ({ chunks, totalBytes, revision, keys, logError, unapplied }) => {
    reserve?.(totalBytes);
    const { signal, stop } = untilInterrupted(TERMINATING_SIGNALS);
    const file = await openFile(path);
    try {
      file.requireSpace(totalBytes);
      const hash = createHash("sha256");
      for (const chunk of chunks) {
        hash.update(chunk);
        await file.write(chunk);
        if (signal.aborted) throw new CommandFailure(INTERRUPTED);
      }
      await file.write(hash.digest());
      await file.finish();
    } catch (error) {
      throw writeFailure(path, error);
    } finally {
      await file.close();
      stop();
    }
    if (logError !== undefined)
      writeStderr(`warning: the log cannot be read (${logError}): the last writes are missing\n`);
    if (unapplied !== undefined) {
      const { from, to, reason } = unapplied;
      const lost = `the snapshot has everything before it, and lacks the last ${to - from + 1} of ${to} entries`;
      writeStderr(`warning: entry ${from} of the log cannot be applied (${reason}): ${lost}\n`);
    }
    writeStdout(`Snapshot saved at ${path}: ${keys} ${keys === 1 ? "key" : "keys"}, revision ${revision}\n`);
  });
}

async function save({ connection, read }: Session, { path, reserve }: SaveTarget): Promise<void> {
  // This comes first, so that a member that cannot be reached leaves no file behind.
  const status = await connection.unary(Maintenance.method.status, {}, read);
  const { signal, stop } = untilInterrupted(TERMINATING_SIGNALS);
  const display = new TransferDisplay(process.stderr);
  const file = await openFile(path);
  try {
    for await (const { blob, remainingBytes } of new MaintenanceCalls(connection).snapshot({ signal })) {
      if (file.bytes === 0) {
        const totalBytes = blob.length + Number(remainingBytes);
        reserve?.(totalBytes);
        file.requireSpace(totalBytes);
      }
      await file.write(blob);
      display.show({ doneBytes: file.bytes, totalBytes: file.bytes + Number(remainingBytes) });
    }
    if (signal.aborted) throw new CommandFailure(INTERRUPTED);
    await file.finish();
    display.close();
    warnIfOutdated(status);
    writeStdout(`Snapshot saved at ${path}\n`);
  } catch (error) {
    if (signal.aborted) throw new CommandFailure(INTERRUPTED);
    throw writeFailure(path, error);
  } finally {
    display.close();
    await file.close();
    stop();
  }
}

function warnIfOutdated({ leader, errors }: { readonly leader: bigint; readonly errors: readonly string[] }): void {
  const hasOutage = errors.some((error) => error.startsWith("etcdserver: ")); // the other errors are alarms
  if (leader !== 0n && !hasOutage) return;
  const state = leader === 0n ? "has no leader" : "cannot catch up";
  writeStderr(
    `warning: the member ${state}, so the snapshot may lack recent writes; if other members are running, back up one of them\n`,
  );
}

function writeFailure(path: string, error: unknown): unknown {
  return isSystemError(error) ? new CommandFailure(`could not write ${path}.part (${error.message})`) : error;
}

const RESTORE_HELP = `
Stop the old cluster. Restore every member of the new one from the same file, with
the same --initial-cluster, token and options. Members restored from different
files refuse each other.

To migrate from etcd, stop all its members, and find the directory with the highest
revision (keelson snapshot revision). Copy that directory to every machine, and
restore from it. No revision is then used twice, so watchers miss no event.

Then start each member with keelson serve, its data directory, and the addresses
to listen on. The data directory doesn't store those, and the defaults are on loopback.

Clients that outlive the old cluster, such as Kubernetes controllers, may have
seen later revisions than a file has. Without --bump-revision their watches miss
events until the new cluster reaches those revisions. Bump by more than the number
of writes since the backup; 1000000000 is plenty.

Example, on the first of three machines:
  keelson snapshot restore backup.db --name a --data-dir /var/lib/keelson-new \\
    --initial-cluster a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380 \\
    --initial-advertise-peer-urls http://10.0.0.1:2380 --initial-cluster-token prod-2
  keelson serve --name a --data-dir /var/lib/keelson-new --listen-peer-urls http://10.0.0.1:2380 \\
    --listen-client-urls http://10.0.0.1:2379,http://127.0.0.1:2379 --advertise-client-urls http://10.0.0.1:2379

More: ${manualPage("operate/backup")}`;

function restoreCommand(): Command {
  return new Command("restore")
    .summary("create a member of a new cluster from a file, or from etcd")
    .description("Creates a data directory from a file written by snapshot save, or from a stopped etcd member.")
    .argument("<file>", "file to restore; a directory of snapshot save --keep for its newest; or etcd's data directory")
    .argument(
      "[flags...]",
      "flags of keelson serve: --config-file, --name, --data-dir, --wal-dir, --initial-cluster, …",
    )
    .allowUnknownOption()
    .option("--skip-hash-check", "accept a file without a checksum, such as a copy of etcd's member/snap/db")
    .option("--bump-revision <n>", "raise the revision by n; needs --mark-compacted", integer({ from: 0, to: 1e12 }))
    .option("--mark-compacted", "compact the history up to the new revision, which ends older watches with an error")
    .addHelpText("after", RESTORE_HELP)
    .action((file: string, _flags: readonly string[], options: RestoreFlags, { args }: Command) =>
      restore(file, args, options).catch(reportFailure),
    );
}

interface RestoreFlags {
  readonly skipHashCheck?: boolean;
  readonly bumpRevision?: number;
  readonly markCompacted?: boolean;
}

async function restore(
  file: string,
  words: readonly string[],
  { skipHashCheck = false, bumpRevision = 0, markCompacted = false }: RestoreFlags,
): Promise<void> {
  continueWhenOutputIsClosed();
  const display = new TransferDisplay(process.stderr);
  try {
    if (file.startsWith("-")) throw new ConfigError("snapshot restore: the file comes first, then the flags");
    if (markCompacted !== bumpRevision > 0)
      throw new ConfigError("snapshot restore: use --bump-revision (above 0) and --mark-compacted together");
    const flags = words.slice(1);
    const { config, warnings } = loadConfig(flags, process.env);
    for (const warning of warnings) writeStderr(`keelson: warning: ${printable(warning)}\n`);
    const { revision, keys } = await restoreSnapshot(chooseSnapshot(file), config, {
      skipHashCheck,
      bumpRevision,
      progress: (doneBytes, totalBytes) => display.show({ doneBytes, totalBytes }),
    });
    display.close();
    writeStdout(
      `Restored member ${config.name} in ${config.dataDir}: ${keys} ${keys === 1 ? "key" : "keys"}, revision ${revision}\n`,
    );
    writeStderr(restoreAdvice(config, flags, programName()));
  } finally {
    display.close();
  }
}

/** A file itself, the newest snapshot of a directory, or the directory of a member. */
function chooseSnapshot(path: string): string {
  if (!isDirectory(path)) return path;
  const [newest] = seriesIn(path);
  if (newest === undefined) {
    if (holdsMember(path)) return path;
    throw new ConfigError(
      `cannot restore ${path}: the directory has no file of snapshot save --keep, and no etcd member; name a file`,
    );
  }
  writeStdout(`Restoring ${newest}\n`);
  return newest;
}

const REVISION_HELP = `
The newest member of a cluster has the highest term; among those, the highest
revision; among those, the highest index. Migrate from that member.

A directory is refused while its member runs, or if a migration from it would
lack entries of its log. Nothing in it is changed.

Example:
  keelson snapshot revision /var/lib/etcd

More: ${manualPage("operate/migration")}`;

function revisionCommand(): Command {
  return new Command("revision")
    .summary("print the revision in the directory of a stopped member")
    .description("Prints how far the data of a stopped member reaches, Keelson's or etcd's.")
    .argument("<directory>", "data directory of the member")
    .option("--wal-dir <directory>", "--wal-dir of that member, if set")
    .addHelpText("after", REVISION_HELP)
    .action(async (dataDir: string, flags: OfflineFlags) => {
      const { term, revision, index } = await readPosition(offlineConfig({ ...flags, dataDir }));
      writeStdout(`term ${term}, revision ${revision}, index ${index}\n`);
    });
}

function offlineConfig({ dataDir = "", walDir = "" }: OfflineFlags): ServerConfig {
  return loadConfig([`--data-dir=${dataDir}`, `--wal-dir=${walDir}`], {}).config;
}

function isDirectory(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory();
}

async function openFile(path: string): Promise<SnapshotFile> {
  try {
    return await SnapshotFile.create({ file: path, part: `${path}.part` });
  } catch (error) {
    throw new CommandFailure(`could not open ${path}.part (${messageOf(error)})`);
  }
}
