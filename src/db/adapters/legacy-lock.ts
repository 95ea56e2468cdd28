// The locks that versions before 0.2 take on a data directory. This version takes them too, to keep those versions out.
// They can't serve as the main lock: which of them is available depends on what is installed, and two processes may
// differ in that.
import { spawnSync } from "node:child_process";
import { closeSync, constants, fstatSync, openSync } from "node:fs";
import net from "node:net";

/** Whether open(2) supports O_EXLOCK and O_SHLOCK, as on macOS and the BSDs. Node does not export these flags. */
const HAS_OPEN_LOCKS = ["darwin", "freebsd", "openbsd", "netbsd"].includes(process.platform);
const OPEN_LOCKS = { exclusive: 0x20, shared: 0x10 };
/** The exit status of flock(1) if another process holds the lock. Pass only short options, for BusyBox. */
const HELD_BY_ANOTHER = 1;

type Mode = "exclusive" | "shared";

/** "held" means that an older release is using the directory. */
export type LegacyLock = "held" | { release(): void };

/** Takes every available legacy lock on `file`, which must exist. Throws a system error if it can't be opened. */
export async function takeLegacyLock(file: string, mode: Mode): Promise<LegacyLock> {
  const descriptor = openLocked(file, mode);
  if (descriptor === "held") return "held";
  const close = (): void => closeSync(descriptor);
  if (HAS_OPEN_LOCKS) return { release: close };
  const socket = isFlockHeldElsewhere(descriptor, mode) ? "held" : await bindLockSocket(descriptor);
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

/**
 * flock(1) locks the descriptor that it inherits. This process shares that open file, so the lock outlives the child.
 */
function isFlockHeldElsewhere(descriptor: number, mode: Mode): boolean {
  const { status } = spawnSync("flock", ["-n", mode === "exclusive" ? "-x" : "-s", "3"], {
    stdio: ["ignore", "ignore", "ignore", descriptor],
  });
  return status === HELD_BY_ANOTHER;
}

/**
 * Binds an abstract Unix socket named after the file's device and inode. It is visible only within one network
 * namespace.
 */
async function bindLockSocket(descriptor: number): Promise<net.Server | "held" | undefined> {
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
