// Locates the Unix sockets of an embedded member.
//
// The sockets are normally in the run directory, `DATA_DIR/run`. If that path is too long for a socket, or the file
// system doesn't support sockets, they are in a temporary directory, whose path is stored in the file `run/sockets`.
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
import { inheritOwnerSync } from "../../platform/files/index.ts";

/** "client" serves etcd's API. Only a shared member has "control" (../protocol.ts). */
export type SocketName = "client" | "control";

/** The endpoint that messages show for an embedded member. It is never resolved or dialed. */
export const EMBEDDED_ENDPOINT = "embedded:2379";

/** This file has two lines: the device and inode of the run directory, and the path of the socket directory. */
const POINTER_FILE = "sockets";
/**
 * Matches a temporary directory whose path has no special characters, and at most 60 bytes (a slash and 59 more).
 * Appending "/keelson-<16 digits>/run/control.sock" adds 42 bytes, which stays within macOS's limit of 103 for sockets.
 */
const USABLE_TMPDIR = /^\/[\w./+@-]{0,59}$/;

/**
 * Returns the run directory for the data directory `dir`. Its name is `run`, or `run.keelson` if the application uses
 * `run` for its own files. Throws a system error if `dir` doesn't exist.
 */
export function runDirectoryOf(dir: string): string {
  const run = path.join(realpathSync(dir), "run");
  const fallback = `${run}.keelson`;
  return existsSync(fallback) || isForeign(run) ? fallback : run;
}

/** Whether the path `run` is taken by a file or directory that Keelson did not create. */
function isForeign(run: string): boolean {
  const found = statSync(run, { throwIfNoEntry: false });
  if (found === undefined) return false;
  if (!found.isDirectory()) return true;
  // A member makes its run directory accessible only to the owner, and keeps its lock file there.
  const isPrivate = (found.mode & 0o077) === 0;
  if (isPrivate) return false;
  const names = readdirSync(run);
  return names.length > 0 && !names.includes("lock.db");
}

/** Returns a new random path in the system's temporary directory, without creating it. */
export function newTemporaryPath(): string {
  const name = Buffer.from(crypto.getRandomValues(new Uint8Array(8))).toString("hex");
  return path.join(USABLE_TMPDIR.test(tmpdir()) ? tmpdir() : "/tmp", `keelson-${name}`);
}

/** Returns the directory that contains the sockets, or contained them when the member last ran. */
export function socketDirectoryOf(run: string): string {
  try {
    const pointer = path.join(run, POINTER_FILE);
    const [inode, directory = ""] = readFileSync(pointer, "utf8").split("\n");
    // In a copy of a data directory, the pointer file still refers to the sockets of the original.
    if (inode !== inodeOf(run)) return run;
    // After a reboot, any user could have created a temporary directory with the recorded name.
    const trustedUids = [process.getuid?.(), statSync(pointer).uid];
    return trustedUids.includes(lstatSync(directory).uid) ? directory : run;
  } catch {
    return run; // there is no pointer file, or the directory that it refers to is gone
  }
}

/** Records that the sockets are in `directory`. The caller must hold the lock on `run`. Throws system errors. */
export function recordSocketDirectory({ run, directory }: Record<"run" | "directory", string>): void {
  const pointer = path.join(run, POINTER_FILE);
  rmSync(pointer, { force: true });
  if (directory === run) return;
  writeFileSync(pointer, `${inodeOf(run)}\n${directory}\n`);
  inheritOwnerSync(pointer);
}

export function socketIn(directory: string, name: SocketName): string {
  return path.join(directory, `${name}.sock`);
}

/**
 * Returns the path of a socket of the member in the data directory `dir`. Throws a system error if `dir` is missing.
 */
export function socketOf(dir: string, name: SocketName): string {
  return socketIn(socketDirectoryOf(runDirectoryOf(dir)), name);
}

/** Connects to a socket of the member in the data directory `dir`. Throws a system error if `dir` is missing. */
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
