// Takes a backup, finds out whether it is current, and saves it as a file.
import { messageOf } from "../base/index.ts";
import { type Connection, type MaintenanceCalls, RpcError } from "../client/index.ts";
import { KV } from "../protocol/etcd/proto/index.ts";
import { backupToReplace, type KeptBackup, placeBackup, renameDurably } from "./destination.ts";
import { SnapshotFile } from "./snapshot-file.ts";
import { readStoredBackup } from "./stored-backup.ts";
import { revisionOf } from "./supersession.ts";

/** A backup that is about to be read. */
export interface BackupStream {
  /** The content, followed by its checksum. `remainingBytes` does not count the checksum. */
  readonly chunks: AsyncIterable<Chunk> | Iterable<Chunk>;
  /** The revision that the backup must have to be confirmed. */
  readonly revisionMin?: number;
  /** Why the member could not confirm that it is current. */
  readonly doubt?: string;
}

interface Chunk {
  readonly blob: Uint8Array;
  readonly remainingBytes: bigint | number;
}

interface SaveOptions {
  readonly file: string;
  /** The temporary path. */
  readonly part: string;
  /** A path that marks a backup as unconfirmed. If given, such a backup is saved there instead of at `file`. */
  readonly unconfirmedFile?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Called with the backup's size before the first write. */
  readonly reserve?: ((backup: { bytes: number; isUnconfirmed: boolean }) => void) | undefined;
  readonly progress?: (doneBytes: number, totalBytes: number) => void;
}

export interface SavedBackup {
  readonly file: string;
  readonly kept: readonly KeptBackup[];
  /** Set if the backup is unconfirmed: a message for the error that the caller must report. */
  readonly failure: string | undefined;
}

/**
 * Prepares the backup of a running member. A linearizable read confirms that the member has every acknowledged write.
 * If the read fails, the backup is still taken, because the member may be the only survivor.
 */
export async function memberBackup(
  { connection, maintenance }: { readonly connection: Connection; readonly maintenance: MaintenanceCalls },
  signal: AbortSignal | undefined,
): Promise<BackupStream> {
  const chunks = maintenance.snapshot({ signal });
  try {
    const request = { key: Buffer.from("health"), countOnly: true };
    const { header } = await connection.unary(KV.method.range, request, { kind: "read", signal });
    // Behind a load balancer, or after a reconnection, another member may send the backup.
    return { chunks, revisionMin: Number(header?.revision ?? 0) };
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    return { chunks, doubt: messageOf(error) };
  }
}

/**
 * Writes the backup that `begin` returns, verifies and syncs it, and then gives it its name; see destination.ts.
 * Rejects with RpcError, NotABackupError or a file system error, and then leaves no partial file.
 */
export async function saveBackupFile(
  begin: () => BackupStream | Promise<BackupStream>,
  { file, part, unconfirmedFile, signal, reserve, progress }: SaveOptions,
): Promise<SavedBackup> {
  const output = await SnapshotFile.create({ part });
  try {
    const atStart = backupToReplace(file);
    const { chunks, revisionMin = 0, doubt: readDoubt } = await begin();
    for await (const { blob, remainingBytes } of chunks) {
      if (output.bytes === 0) {
        const totalBytes = blob.length + Number(remainingBytes);
        reserve?.({ bytes: totalBytes, isUnconfirmed: readDoubt !== undefined });
        output.expectSize(totalBytes);
      }
      await output.write(blob);
      progress?.(output.bytes, output.bytes + Number(remainingBytes));
      if (signal?.aborted) break;
    }
    if (signal?.aborted) throw new RpcError("cancelled", "the backup was aborted by its signal");
    await output.finish();
    const written = readStoredBackup(part);
    if (written === undefined || written.origin === "damaged")
      throw new RpcError("data-loss", "the member's snapshot is not a valid backup; nothing was saved");
    const revision = revisionOf(written);
    const doubt = revision < revisionMin ? `it is at revision ${revision}, its cluster at ${revisionMin}` : readDoubt;
    if (doubt === undefined) return { file, kept: await placeBackup(written, file, atStart), failure: undefined };
    if (unconfirmedFile !== undefined) {
      await renameDurably(part, unconfirmedFile);
      return unconfirmed(unconfirmedFile, [], doubt);
    }
    return unconfirmed(file, await placeBackup({ ...written, isUnconfirmed: true }, file, atStart), doubt);
  } finally {
    await output.close();
  }
}

function unconfirmed(file: string, kept: readonly KeptBackup[], doubt: string): SavedBackup {
  const failure =
    `${file} was saved, but may lack recent writes, because the member cannot confirm that it is current (${doubt}); ` +
    "back up a voting member that has a quorum, or use this file if there is none";
  return { file, kept, failure };
}
