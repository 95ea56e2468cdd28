// Manages the Unix sockets of an embedded member, and the file lock that ensures that only one process opens them.
//
// The sockets stay open when the server restarts within this process. They are recreated if something deletes them,
// such as a cleaner of temporary files.
import { once } from "node:events";
import { chmodSync, existsSync, mkdirSync, rmdirSync, rmSync, statSync } from "node:fs";
import { createServer, type Server, type Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { assert } from "../../base/index.ts";
import { type DirectoryLock, makeDirectory, tryLockDirectory } from "../../db/adapters/files/index.ts";
import { inheritOwnerSync } from "../../platform/files/index.ts";
import {
  newTemporaryPath,
  recordSocketDirectory,
  runDirectoryOf,
  type SocketName,
  socketDirectoryOf,
  socketIn,
} from "../run/index.ts";

/** The longest socket path on macOS. Node may silently truncate a longer path. */
const PATH_BYTES_MAX = 103;
const POLL_MS = 20;

type Accept = (socket: Socket) => void;

export class MemberSockets implements Disposable {
  /** The path of the run directory, which contains the lock and normally the sockets. See ../run/run-directory.ts. */
  readonly run: string;
  /** Handles a new client connection. Until the server sets this, connections are closed, and clients retry. */
  acceptClient: Accept = (socket) => socket.destroy();
  readonly #acceptors = new Map<SocketName, Accept>([["client", (socket) => this.acceptClient(socket)]]);
  readonly #servers: Server[] = [];
  #lock: DirectoryLock | undefined;
  /** The directory that contains the sockets: `run`, or a temporary directory whose path is recorded in `run`. */
  #directory: string;

  constructor(dir: string, acceptControl: Accept | undefined) {
    this.run = runDirectoryOf(dir);
    this.#directory = this.run;
    if (acceptControl !== undefined) this.#acceptors.set("control", acceptControl);
  }

  get clientSocket(): string {
    return socketIn(this.#directory, "client");
  }

  /**
   * Acquires the lock, and listens on the sockets. Returns false if another process still holds the lock after
   * `waitMs`. Rejects with StorageError or a system error.
   */
  async open({ waitMs }: { readonly waitMs: number }): Promise<boolean> {
    const { run } = this;
    makeDirectory(run);
    const deadline = performance.now() + waitMs;
    while (!this.#tryLock()) {
      if (performance.now() >= deadline) return false;
      // The delay is random, so that competing processes don't retry in lockstep.
      await delay(Math.random() * POLL_MS);
    }
    // Remove the stale sockets of the previous member, and those of an earlier call.
    for (const directory of [socketDirectoryOf(run), this.#directory]) this.#removeSockets(directory);
    await this.#listenIn(run).catch(() => {
      // The run directory is unsuitable for sockets, so use a private temporary directory.
      const directory = newTemporaryPath();
      mkdirSync(directory, { mode: 0o700 });
      inheritOwnerSync(directory, run);
      return this.#listenIn(directory);
    });
    return true;
  }

  /** Whether other processes can still find the sockets. If not, call `open` again. */
  areInPlace(): boolean {
    if (this.#lock === undefined) return false;
    for (const name of this.#acceptors.keys()) if (!existsSync(socketIn(this.#directory, name))) return false;
    return this.#directory === this.run || socketDirectoryOf(this.run) === this.#directory;
  }

  /**
   * Prevents the cleanup of the run directory at exit. Call this when the data directory has been deleted or moved,
   * because the same path may now belong to another member.
   */
  abandon(): void {
    this.#lock = undefined;
  }

  /** Removes the sockets, and releases the lock. Called when the process exits. */
  [Symbol.dispose](): void {
    // Without the lock, the sockets in the run directory may be another member's. A temporary directory is always ours.
    const ownsSockets = this.#lock !== undefined || this.#directory !== this.run;
    if (ownsSockets) this.#removeSockets(this.#directory);
    this.#lock?.release();
  }

  /**
   * Tries to acquire the lock. A lock that is already held is released first, because its file may have been deleted.
   */
  #tryLock(): boolean {
    this.#lock?.release();
    this.#lock = undefined; // in case the next line throws
    this.#lock = tryLockDirectory(this.run);
    return this.#lock !== undefined;
  }

  async #listenIn(directory: string): Promise<void> {
    assert(this.#lock !== undefined, "only the holder of the lock opens the sockets");
    for (const server of this.#servers.splice(0)) server.close();
    this.#directory = directory;
    chmodSync(directory, 0o700);
    if ((statSync(directory).mode & 0o077) !== 0) throw new Error(`other users can access ${directory}`);
    // "control" is the longer of the two socket names, so this check covers both.
    if (Buffer.byteLength(socketIn(directory, "control")) > PATH_BYTES_MAX)
      throw new Error(`the path ${directory} is too long for a socket`);
    for (const [name, accept] of this.#acceptors) {
      // Errors after `listen` has succeeded are ignored, because each affects only one incoming connection.
      const server = createServer(accept).on("error", () => undefined);
      await once(server.listen({ path: socketIn(directory, name) }), "listening");
      this.#servers.push(server);
      inheritOwnerSync(socketIn(directory, name));
    }
    recordSocketDirectory({ run: this.run, directory });
  }

  #removeSockets(directory: string): void {
    try {
      for (const name of ["client", "control"] as const) rmSync(socketIn(directory, name), { force: true });
      if (directory !== this.run && existsSync(directory)) rmdirSync(directory);
    } catch {
      // If a stale socket cannot be removed, `open` falls back to a new temporary directory.
    }
  }
}
