// The place of an embedded member's sockets.
//
// They are in `run`, unless its path is too long for a socket, or its file system has none. Then they are in a temporary
// directory, which the file `run/sockets` names.
import { once } from "node:events";
import {
  existsSync,
  lstatSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { inheritOwnerNow } from "../../platform/files/index.ts";

/** "client" serves etcd's API. Only a shared member has "control" (../protocol.ts). */
export type SocketName = "client" | "control";

/** Only a name, for messages. */
export const EMBEDDED_ENDPOINT = "embedded:2379";

const POINTER_FILE = "sockets";
/** Leaves room for the rest of a socket's path. */
const USABLE_TMPDIR = /^\/[\w./+@-]{0,59}$/;

/** `run`, unless the program has used that name itself. Throws a system error if `dir` doesn't exist. */
export function runDirectoryOf(dir: string): string {
  const run = path.join(realpathSync(dir), "run");
  const other = `${run}.keelson`;
  return existsSync(other) || isForeign(run) ? other : run;
}

function isForeign(run: string): boolean {
  const found = statSync(run, { throwIfNoEntry: false });
  if (found === undefined || !found.isDirectory()) return found !== undefined;
  const names = (found.mode & 0o077) === 0 ? [] : readdirSync(run);
  return names.length > 0 && !names.includes("lock.db");
}

/** An unused name in the temporary directory. */
export function newTemporaryPath(): string {
  const name = Buffer.from(crypto.getRandomValues(new Uint8Array(8))).toString("hex");
  return path.join(USABLE_TMPDIR.test(tmpdir()) ? tmpdir() : "/tmp", `keelson-${name}`);
}

/** The directory that has the sockets, or had them last. */
export function socketDirectoryOf(run: string): string {
  try {
    const pointer = path.join(run, POINTER_FILE);
    const [inode, directory = ""] = readFileSync(pointer, "utf8").split("\n");
    // The file of a copied directory names the original's sockets. After a reboot, any user can take a temporary name.
    const isOwn =
      inode === inodeOf(run) && [process.getuid?.(), statSync(pointer).uid].includes(lstatSync(directory).uid);
    return isOwn ? directory : run;
  } catch {
    return run; // no file, or the directory that it names is gone
  }
}

/** For the process that has locked `run`. Throws system errors. */
export function recordSocketDirectory({ run, directory }: Record<"run" | "directory", string>): void {
  const pointer = path.join(run, POINTER_FILE);
  rmSync(pointer, { force: true });
  if (directory === run) return;
  writeFileSync(pointer, `${inodeOf(run)}\n${directory}\n`);
  inheritOwnerNow(pointer);
}

export function socketIn(directory: string, name: SocketName): string {
  return path.join(directory, `${name}.sock`);
}

/** A socket of the member in the data directory `dir`. Throws a system error if that doesn't exist. */
export function socketOf(dir: string, name: SocketName): string {
  return socketIn(socketDirectoryOf(runDirectoryOf(dir)), name);
}

/** Like `net.connect`. Throws as `socketOf` does. */
export function connectToMember(dir: string, name: SocketName): Socket {
  return connect({ path: socketOf(dir, name) });
}

/** Whether an embedded member in `dir` accepts a connection from this user. */
export async function hasRunningMember(dir: string): Promise<boolean> {
  try {
    const socket = connectToMember(dir, "client");
    await once(socket, "connect");
    socket.destroy();
    return true;
  } catch {
    return false;
  }
}

function inodeOf(file: string): string {
  const { dev, ino } = statSync(file, { bigint: true });
  return `${dev}:${ino}`;
}
