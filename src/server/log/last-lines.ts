// Writes the last lines of the log, which say why the process exits. A log that hangs doesn't keep the process alive.
import type { MemberLog } from "./log.ts";

/** Writes the rest of the log when Node exits, with any status and for any reason except a crash of Node itself. */
export function writeLastLinesAtExit(log: Pick<MemberLog, "writeLast">): void {
  process.on("exit", (status) => {
    if (log.writeLast() || process.execve === undefined) return;
    // Node's exit waits for the threads of its pool, and one of them hangs in a write. Replacing the process by another program ends them all.
    process.execve(process.execPath, [process.execPath, "-e", `process.exitCode = ${status}`]);
  });
}
