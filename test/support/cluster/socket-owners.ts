// Finds the process that owns a TCP socket. Linux only (/proc).
//
// The kernel's table has a row for every socket of the machine, and is slow to read when other tests have opened
// thousands. So it is read in the background, once for all lookups that are pending.
import { execFile } from "node:child_process";
import { readdirSync, readlinkSync } from "node:fs";
import type { Socket } from "node:net";

export class SocketOwners {
  readonly #pids: () => readonly (number | undefined)[];
  #lastRead: Promise<unknown> = Promise.resolve();
  /** A read that hasn't begun yet, so it will have every socket that exists now. */
  #nextRead: Promise<ReadonlyMap<string, number>> | undefined;

  /** `pids` returns the current IDs of the candidate processes. */
  constructor(pids: () => readonly (number | undefined)[]) {
    this.#pids = pids;
  }

  /** Returns the index in `pids` of the process at the other end of `socket`, or undefined if there is none. */
  async of(socket: Pick<Socket, "localPort" | "remotePort">): Promise<number | undefined> {
    const ports = [socket.remotePort, socket.localPort].map((port) => port?.toString(16).padStart(4, "0"));
    this.#nextRead ??= this.#lastRead.then(() => {
      this.#nextRead = undefined;
      return this.#readOwnersByPort();
    });
    this.#lastRead = this.#nextRead;
    return (await this.#nextRead).get(ports.join(" ").toUpperCase());
  }

  /**
   * The keys are the local and the remote port, in hexadecimal as in the table. Connections to different ports may have
   * the same local one.
   */
  async #readOwnersByPort(): Promise<ReadonlyMap<string, number>> {
    const ownerOfSocket = new Map(this.#pids().flatMap((pid, at) => filesOf(pid).map((name) => [name, at] as const)));
    const owners = new Map<string, number>();
    for (const line of (await readSocketTables()).split("\n")) {
      const row = line.trim().split(/\s+/);
      const owner = ownerOfSocket.get(`socket:[${row[9]}]`);
      if (owner !== undefined) owners.set(`${row[1]?.slice(-4)} ${row[2]?.slice(-4)}`, owner);
    }
    return owners;
  }
}

/**
 * Reads the tables in a child process. The kernel returns one page per read, and in this process each read would take
 * an event loop iteration. Under load, the connecting member would time out before its connection is forwarded.
 */
function readSocketTables(): Promise<string> {
  const tables = ["/proc/net/tcp", "/proc/net/tcp6"]; // without IPv6, cat fails after it has printed the first
  return new Promise((resolve) => execFile("cat", tables, { maxBuffer: 2 ** 28 }, (_error, stdout) => resolve(stdout)));
}

function filesOf(pid: number | undefined): readonly string[] {
  if (pid === undefined) return [];
  try {
    return readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
      try {
        return [readlinkSync(`/proc/${pid}/fd/${fd}`)];
      } catch {
        return []; // closed in the meantime
      }
    });
  } catch {
    return []; // the process has ended
  }
}
