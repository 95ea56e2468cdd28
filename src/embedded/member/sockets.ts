// The sockets of an embedded member, and the kernel lock that entitles one process to them.
//
// They outlast a member that starts again within its process, and are opened again if a cleaner deletes them.
import { once } from "node:events";
import { chmodSync, existsSync, mkdirSync, rmdirSync, rmSync, statSync } from "node:fs";
import { createServer, type Server, type Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { assert } from "../../base/index.ts";
import { type DirectoryLock, makeDirectory, tryLockDirectory } from "../../db/adapters/files/index.ts";
import { inheritOwnerNow } from "../../platform/files/index.ts";
import {
  newTemporaryPath,
  recordSocketDirectory,
  runDirectoryOf,
  type SocketName,
  socketDirectoryOf,
  socketIn,
} from "../run/index.ts";

/** On macOS. Node may cut a longer path off without an error. */
const PATH_BYTES_MAX = 103;
const POLL_MS = 20;

type Accept = (socket: Socket) => void;

export class MemberSockets implements Disposable {
  readonly run: string;
  /** Takes the connections of clients. Until it is set, they must retry. */
  acceptClient: Accept = (socket) => socket.destroy();
  readonly #acceptors = new Map<SocketName, Accept>([["client", (socket) => this.acceptClient(socket)]]);
  readonly #servers: Server[] = [];
  #lock: DirectoryLock | undefined;
  #directory: string;

  constructor(dir: string, acceptControl: Accept | undefined) {
    this.run = runDirectoryOf(dir);
    this.#directory = this.run;
    if (acceptControl !== undefined) this.#acceptors.set("control", acceptControl);
  }

  get clientSocket(): string {
    return socketIn(this.#directory, "client");
  }

  /** False if another process has the lock for `waitMs`. Rejects with StorageError, and with system errors. */
  async open({ waitMs }: { readonly waitMs: number }): Promise<boolean> {
    const { run } = this;
    makeDirectory(run);
    for (const endMs = performance.now() + waitMs; !this.#tryLock(); await delay(Math.random() * POLL_MS))
      if (performance.now() >= endMs) return false;
    for (const directory of [socketDirectoryOf(run), this.#directory]) this.#removeSockets(directory);
    await this.#listenIn(run).catch(() => {
      const directory = newTemporaryPath();
      mkdirSync(directory, { mode: 0o700 });
      inheritOwnerNow(directory, run);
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

  /** The data directory is gone, so the path of `run` may be another member's by now. */
  abandon(): void {
    this.#lock = undefined;
  }

  /** For the exit of the process. */
  [Symbol.dispose](): void {
    if (this.#lock !== undefined || this.#directory !== this.run) this.#removeSockets(this.#directory);
    this.#lock?.release();
  }

  /** The file of an earlier lock may have been deleted along with the sockets. */
  #tryLock(): boolean {
    this.#lock?.release();
    this.#lock = undefined;
    this.#lock = tryLockDirectory(this.run);
    return this.#lock !== undefined;
  }

  async #listenIn(directory: string): Promise<void> {
    assert(this.#lock !== undefined, "only the holder of the lock opens the sockets");
    for (const server of this.#servers.splice(0)) server.close();
    this.#directory = directory;
    chmodSync(directory, 0o700);
    if ((statSync(directory).mode & 0o077) !== 0) throw new Error(`other users can enter ${directory}`);
    if (Buffer.byteLength(socketIn(directory, "control")) > PATH_BYTES_MAX)
      throw new Error(`the path ${directory} is too long for a socket`);
    for (const [name, accept] of this.#acceptors) {
      // Once it listens, an error concerns only the connection that it couldn't accept.
      const server = createServer(accept).on("error", () => undefined);
      await once(server.listen({ path: socketIn(directory, name) }), "listening");
      this.#servers.push(server);
      inheritOwnerNow(socketIn(directory, name));
    }
    recordSocketDirectory({ run: this.run, directory });
  }

  #removeSockets(directory: string): void {
    try {
      for (const name of ["client", "control"] as const) rmSync(socketIn(directory, name), { force: true });
      if (directory !== this.run && existsSync(directory)) rmdirSync(directory);
    } catch {
      // The next start then listens elsewhere.
    }
  }
}
