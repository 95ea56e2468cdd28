// A SQLite connection on a worker thread. It keeps writes and syncs off the event loop.
import type { Worker } from "node:worker_threads";
import { assert, messageOf } from "../../../base/index.ts";
import { startThread } from "../../../platform/threads/index.ts";
import { TABLES, type Write } from "../../mvcc/index.ts";
import { WRITE_SETTINGS, writableUri } from "./connections.ts";
import { loadSqlite } from "./load-sqlite.ts";
import { SQLITE_FULL, writeError } from "./sqlite-errors.ts";
import { KEPT_WAL_BYTES, WAL_HEADER_BYTES, WAL_SUFFIX } from "./wal-file.ts";
import { packWrites, runWriter, type WriterRequest, type WriterResponse } from "./writer-program.ts";

/** By default, V8 reserves 512 MiB for the code of each thread, which aborts the process under `ulimit -d` or `-v`. */
const RESOURCE_LIMITS = { codeRangeSizeMb: 16, maxYoungGenerationSizeMb: 2 };

/** Call one method at a time, starting with `open`. All methods reject with StorageError. */
export class SqliteWriter {
  private readonly path: string;
  private readonly worker: Worker;
  /** Completes the request in progress, if there is one. */
  private respond: ((response: WriterResponse) => void) | undefined;
  /** Why the thread has exited, if it has. */
  private exitReason: string | undefined;

  /** Starts the thread, which keeps the process alive only during a request. */
  constructor(path: string) {
    this.path = path;
    const program = `(${runWriter})((${loadSqlite})())`;
    this.worker = startThread(program, { env: {}, resourceLimits: RESOURCE_LIMITS });
    this.worker.on("message", (response: WriterResponse) => this.respond?.(response));
    this.worker.on("error", (error) => this.recordExit(`the writer thread has failed: ${messageOf(error)}`));
    this.worker.on("exit", () => this.recordExit("the writer thread has exited"));
    this.worker.unref();
  }

  /** Connects to the existing file, and runs `sql`. Only a file with `hasWal` can be checkpointed. */
  async open(sql: string, { hasWal = false } = {}): Promise<void> {
    const walPath = hasWal ? this.path + WAL_SUFFIX : undefined;
    await this.send({ type: "open", uri: writableUri(this.path), sql: WRITE_SETTINGS + sql, tables: TABLES, walPath });
  }

  /** Writes the commits as one transaction, and syncs it. */
  async commit(commits: readonly (readonly Write[])[]): Promise<void> {
    const { headers, bytes } = packWrites(commits);
    await this.send({ type: "commit", headers, bytes }, [headers.buffer, bytes.buffer]);
  }

  async execute(sql: string): Promise<void> {
    await this.send({ type: "execute", sql });
  }

  /**
   * Copies the WAL into the database, syncs the database, and empties the WAL. The WAL keeps its content if a reader is
   * using it ("blocked"), or if the disk has no space for the database to grow ("full").
   */
  async checkpoint(): Promise<"complete" | "blocked" | "full"> {
    const { obstacle } = await this.send({
      type: "checkpoint",
      headerBytes: WAL_HEADER_BYTES,
      keptBytes: KEPT_WAL_BYTES,
      fullMessage: SQLITE_FULL,
    });
    return obstacle ?? "complete";
  }

  /** Closes the connection, if it was opened, and stops the thread. Never rejects, because no data depends on it. */
  async close(): Promise<void> {
    await this.send({ type: "close" }).catch(() => undefined);
    await this.worker.terminate();
  }

  private async send(request: WriterRequest, transfer: ArrayBuffer[] = []): Promise<WriterResponse> {
    assert(this.respond === undefined, "the writer thread handles one request at a time");
    if (this.exitReason !== undefined) throw writeError(this.path, this.exitReason);
    this.worker.ref();
    const response = await new Promise<WriterResponse>((resolve) => {
      this.respond = resolve;
      this.worker.postMessage(request, transfer);
    });
    this.respond = undefined;
    if (request.type !== "close") this.worker.unref();
    if (response.error !== undefined) throw writeError(this.path, response.error);
    return response;
  }

  private recordExit(reason: string): void {
    this.exitReason ??= reason;
    this.respond?.({ error: this.exitReason });
  }
}
