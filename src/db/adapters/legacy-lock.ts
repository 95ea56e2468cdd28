// The locks that versions before 0.2 take on a data directory, so that none of them works beside this one. They depend on what is
// installed, and two processes may find different things: that is why they are not the lock.
import { spawnSync } from "node:child_process";
import { closeSync, constants, fstatSync, openSync } from "node:fs";
import net from "node:net";

/** open(2) on macOS and the BSDs: take a lock, fail if there is another. Not among Node's constants. */
const HAS_OPEN_LOCKS = ["darwin", "freebsd", "openbsd", "netbsd"].includes(process.platform);
const OPEN_LOCKS = { exclusive: 0x20, shared: 0x10 };
/** flock(1) exits with this when another process has the lock. Short options: BusyBox knows no others. */
const HELD_BY_ANOTHER = 1;

type Mode = "exclusive" | "shared";

/** "held": an older version works in the directory. */
export type LegacyLock = "held" | { release(): void };

/** Takes every one of the old locks that can be had on `file`, which exists. Throws what the system says when the file cannot be opened. */
export async function takeLegacyLock(file: string, mode: Mode): Promise<LegacyLock> {
  const descriptor = openLocked(file, mode);
  if (descriptor === "held") return "held";
  const close = (): void => closeSync(descriptor);
  if (HAS_OPEN_LOCKS) return { release: close };
  const socket = isHeldByProgram(descriptor, mode) ? "held" : await listen(descriptor);
  if (socket === "held") {
    close();
    return "held";
  }
  return {
    release: () => {
      socket?.close();
      close();
    },
  };
}

function openLocked(file: string, mode: Mode): number | "held" {
  const access = mode === "exclusive" ? constants.O_RDWR : constants.O_RDONLY;
  if (!HAS_OPEN_LOCKS) return openSync(file, access);
  try {
    return openSync(file, access | constants.O_NONBLOCK | OPEN_LOCKS[mode]);
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "EAGAIN") return "held";
    throw error;
  }
}

/** flock(1) locks the open file that it inherits; that is this process's as well, and stays locked when the program has ended. */
function isHeldByProgram(descriptor: number, mode: Mode): boolean {
  const { status } = spawnSync("flock", ["-n", mode === "exclusive" ? "-x" : "-s", "3"], {
    stdio: ["ignore", "ignore", "ignore", descriptor],
  });
  return status === HELD_BY_ANOTHER;
}

/** A name in Linux's own space for sockets, made of what identifies the file; seen within one network namespace only. */
async function listen(descriptor: number): Promise<net.Server | "held" | undefined> {
  if (process.platform !== "linux") return undefined;
  const { dev, ino } = fstatSync(descriptor, { bigint: true });
  const server = net.createServer((socket) => socket.destroy());
  return new Promise((resolve) => {
    server.on("error", (error) => resolve("code" in error && error.code === "EADDRINUSE" ? "held" : undefined));
    server.listen({ path: `\0keelson-${dev}-${ino}` }, () => {
      server.unref();
      resolve(server);
    });
  });
}
