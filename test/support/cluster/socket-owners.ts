// Finds the process that owns a TCP socket. Linux only (/proc).
//
// The kernel's table has a row for every socket of the machine, and is slow to read when other tests have opened thousands. So it is read in the
// background, once for all lookups that are pending.
import { readdirSync, readlinkSync } from "node:fs";
import { readFile } from "node:fs/promises";
import type { Socket } from "node:net";

export class SocketOwners {
  readonly #pids: () => readonly (number | undefined)[];
  #lastRead: Promise<unknown> = Promise.resolve();
  /** A read that hasn't begun yet, so it will have every socket that exists now. */
  #nextRead: Promise<ReadonlyMap<string, number>> | undefined;

  /** `pids`: the candidates, as they are at the time of the call. */
  constructor(pids: () => readonly (number | undefined)[]) {
    this.#pids = pids;
  }

  /** The position among the candidates of the process at the other end of `socket`; undefined if it is none of them. */
  async of(socket: Pick<Socket, "localPort" | "remotePort">): Promise<number | undefined> {
    const ports = [socket.remotePort, socket.localPort].map((port) => port?.toString(16).padStart(4, "0"));
    this.#nextRead ??= this.#lastRead.then(() => {
      this.#nextRead = undefined;
      return this.#readOwnersByPort();
    });
    this.#lastRead = this.#nextRead;
    return (await this.#nextRead).get(ports.join(" ").toUpperCase());
  }

  /** The keys are the local and the remote port, in hexadecimal as in the table. Connections to different ports may have the same local one. */
  async #readOwnersByPort(): Promise<ReadonlyMap<string, number>> {
    const ownerOfSocket = new Map(this.#pids().flatMap((pid, at) => filesOf(pid).map((name) => [name, at] as const)));
    const tables = await Promise.all(
      ["tcp", "tcp6"].map((name) => readFile(`/proc/net/${name}`, "utf8").catch(() => "")),
    );
    const owners = new Map<string, number>();
    for (const line of tables.join("").split("\n")) {
      const row = line.trim().split(/\s+/);
      const owner = ownerOfSocket.get(`socket:[${row[9]}]`);
      if (owner !== undefined) owners.set(`${row[1]?.slice(-4)} ${row[2]?.slice(-4)}`, owner);
    }
    return owners;
  }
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
