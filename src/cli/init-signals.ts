// The default effect of signals, for a command that is PID 1 of a container.
//
// The kernel discards a signal to PID 1 unless the process handles it. A command without a handler would ignore Ctrl-C
// and `docker stop`.
import { constants } from "node:os";

/**
 * As PID 1, exits on a terminating signal that the command doesn't handle, with the status that a shell would report.
 */
export function exitOnUnhandledSignals(): void {
  if (process.pid !== 1) return;
  for (const signal of ["SIGHUP", "SIGINT", "SIGTERM"] as const) {
    // This listener runs first, so the count still includes listeners that were added with `once`.
    process.prependListener(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal]);
    });
  }
}
