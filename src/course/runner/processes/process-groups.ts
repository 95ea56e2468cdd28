// Tracks the process groups of running replicas, and ensures that they are killed when this process exits.
import { type ChildProcess, spawn } from "node:child_process";
import { killMarked, MARKER_PREFIX, MARKER_VARIABLE } from "./leftovers.ts";

const liveGroups = new Set<number>();

/**
 * The watchdog's script. It reads "+PID" and "-PID" lines until its input closes, which happens when this process
 * exits, even by SIGKILL. Then it kills the remaining groups, and the processes with the variable given as its
 * argument. It runs detached, so Ctrl-C doesn't reach it.
 */
const WATCHDOG = `
trap '' INT TERM HUP
living=' '
while read -r line; do
  pid=\${line#?}
  case $line in
    +*) living="$living$pid " ;;
    -*) living="\${living%% $pid *} \${living#* $pid }" ;;
  esac
done
for pid in $living; do kill -s KILL -- "-$pid" 2>/dev/null; done
for file in $(grep -lsF "$1" /proc/[0-9]*/environ); do
  pid=\${file#/proc/}
  kill -s KILL "\${pid%/environ}" 2>/dev/null
done`;

let watchdog: ChildProcess | undefined;

/** Registers a process group by the PID of its leader. */
export function addGroup(pid: number): void {
  liveGroups.add(pid);
  watchdog ??= startWatchdog();
  watchdog.stdin?.write(`+${pid}\n`);
}

/**
 * Kills the rest of a group whose leader has exited. Its children must not outlive the replica, nor keep its pipes
 * open.
 */
export function killRemainingGroup(pid: number): void {
  if (!liveGroups.delete(pid)) return;
  signalGroup(pid, "SIGKILL");
  watchdog?.stdin?.write(`-${pid}\n`);
}

/** Immediately kills every replica that this process started. Called from signal and exit handlers. */
export function killAllReplicas(): void {
  for (const pid of liveGroups) signalGroup(pid, "SIGKILL");
  killMarked(MARKER_PREFIX);
}

/** Sends a signal to a process group. Does nothing if the group no longer exists. */
export function signalGroup(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(-pid, signal);
  } catch {
    // The group is gone already.
  }
}

/** Starts the watchdog. A missing shell is tolerated: replicas are then orphaned only if this process gets SIGKILL. */
function startWatchdog(): ChildProcess {
  const args = ["-c", WATCHDOG, "watchman", `${MARKER_VARIABLE}=${MARKER_PREFIX}`];
  const child = spawn("/bin/sh", args, { stdio: ["pipe", "ignore", "ignore"], detached: true });
  child.on("error", () => {});
  child.stdin?.on("error", () => {});
  child.unref();
  return child;
}
