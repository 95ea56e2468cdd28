// The code that runs on a file's writer thread, and the messages that the thread exchanges with sqlite-writer.ts.
import type * as Sqlite from "node:sqlite";
import { TABLES, type Write } from "../../mvcc/index.ts";

/** The writes of a transaction, in two buffers that can move to another thread without being copied. */
interface PackedWrites {
  /** Three numbers for each write: the index of its table, the key length, and the value length or -1 to delete. */
  readonly headers: Int32Array<ArrayBuffer>;
  /** The key and the value of each write. */
  readonly bytes: Uint8Array<ArrayBuffer>;
}

interface CheckpointSettings {
  /** The sizes of the WAL's header, and of the file of an empty WAL. */
  readonly headerBytes: number;
  readonly keptBytes: number;
  /** SQLite's message for a write that has found no space. */
  readonly fullMessage: string;
}

export type WriterRequest =
  | {
      readonly type: "open";
      readonly uri: string;
      readonly sql: string;
      readonly tables: readonly string[];
      readonly walPath: string | undefined;
    }
  | ({ readonly type: "commit" } & PackedWrites)
  /** Runs SQL statements, and discards their results. */
  | { readonly type: "execute"; readonly sql: string }
  | ({ readonly type: "checkpoint" } & CheckpointSettings)
  | { readonly type: "close" };

export interface WriterResponse {
  /** The error message, if the request has failed. */
  readonly error?: string;
  /** What has prevented a checkpoint from emptying the WAL: a reader, or a full disk. */
  readonly obstacle?: "blocked" | "full";
}

export function packWrites(commits: readonly (readonly Write[])[]): PackedWrites {
  let count = 0;
  let length = 0;
  for (const writes of commits) {
    count += writes.length;
    for (const { key, value } of writes) length += key.length + (value?.length ?? 0);
  }
  const headers = new Int32Array(3 * count);
  const bytes = Buffer.allocUnsafeSlow(length);
  let header = 0;
  let offset = 0;
  for (const writes of commits) {
    for (const { table, key, value } of writes) {
      headers[header++] = TABLES.indexOf(table);
      headers[header++] = key.length;
      headers[header++] = value?.length ?? -1;
      bytes.set(key, offset);
      offset += key.length;
      if (value === undefined) continue;
      bytes.set(value, offset);
      offset += value.length;
    }
  }
  return { headers, bytes };
}

/**
 * The main function of the thread. It sends one response for each request.
 *
 * The thread starts from the source text of this function, so it needs no file: a deployment may delete the package
 * while the member runs. The function therefore must not use other names from this file.
 */
export function runWriter({ DatabaseSync }: Pick<typeof Sqlite, "DatabaseSync">): void {
  type Statements = Readonly<Record<"put" | "remove", Sqlite.StatementSync>>;
  const { parentPort } = process.getBuiltinModule("node:worker_threads");
  const fs = process.getBuiltinModule("node:fs");
  let database: Sqlite.DatabaseSync;
  /** It stays open, because the path of a deleted store may be reused for another store. */
  let walDescriptor: number | undefined;
  let statements: readonly Statements[] = [];

  parentPort?.on("message", (request: WriterRequest) => {
    try {
      parentPort.postMessage(handle(request));
    } catch (error) {
      parentPort.postMessage({ error: error instanceof Error ? error.message : String(error) });
    }
  });

  function handle(request: WriterRequest): WriterResponse {
    switch (request.type) {
      case "open":
        database = new DatabaseSync(request.uri);
        database.exec(request.sql);
        statements = request.tables.map(prepare);
        if (request.walPath !== undefined) walDescriptor = fs.openSync(request.walPath, "r+");
        return {};
      case "commit":
        commit(request);
        return {};
      case "execute":
        database.exec(request.sql);
        return {};
      case "checkpoint":
        return checkpoint(request);
      case "close":
        database.close();
        if (walDescriptor !== undefined) fs.closeSync(walDescriptor);
        return {};
    }
  }

  function prepare(table: string): Statements {
    // node:sqlite may bind an empty array as NULL.
    const upsert = `INSERT INTO [${table}] VALUES (?, ifnull(?, x'')) ON CONFLICT DO UPDATE SET v = excluded.v`;
    return { put: database.prepare(upsert), remove: database.prepare(`DELETE FROM [${table}] WHERE k = ?`) };
  }

  function commit({ headers, bytes }: PackedWrites): void {
    let offset = 0;
    const take = (length: number): Uint8Array => {
      offset += length;
      return bytes.subarray(offset - length, offset);
    };
    database.exec("BEGIN IMMEDIATE");
    for (let at = 0; at < headers.length; at += 3) {
      const { put, remove } = statements[headers[at] as number] as Statements;
      const key = take(headers[at + 1] as number);
      const valueLength = headers[at + 2] as number;
      if (valueLength < 0) remove.run(key);
      else put.run(key, take(valueLength));
    }
    database.exec("COMMIT");
    bytes.buffer.transfer(0); // frees the memory now, because this thread rarely collects garbage
  }

  /** Unlike SQLite's TRUNCATE mode, this empties the WAL without freeing all of its blocks. See wal-file.ts. */
  function checkpoint({ headerBytes, keptBytes, fullMessage }: CheckpointSettings): WriterResponse {
    if (walDescriptor === undefined) throw new Error("the file was opened without a WAL");
    try {
      const result = database.prepare("PRAGMA wal_checkpoint(RESTART)").get();
      if (result?.["busy"] !== 0) return { obstacle: "blocked" };
    } catch (error) {
      // SQLite records a checkpoint's progress only after the sync, so the next attempt writes every page again. A
      // failed sync has another message, even for lack of space, and is never retried.
      if (error instanceof Error && error.message === fullMessage) return { obstacle: "full" };
      throw error;
    }
    fs.writeSync(walDescriptor, new Uint8Array(headerBytes), 0, headerBytes, 0);
    // Sync before truncating, or a power failure could leave the old header with only the first of its transactions.
    fs.fdatasyncSync(walDescriptor);
    if (fs.fstatSync(walDescriptor).size > keptBytes) fs.ftruncateSync(walDescriptor, keptBytes);
    return {};
  }
}
