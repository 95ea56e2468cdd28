// Handles a closed pipe, as in `keelson … | head`. It is not an error, and doesn't change the exit status.

const closed = new AbortController();
let exitsWhenClosed = true;

/** Makes the process exit quietly when a write finds standard output closed. */
export function exitWhenOutputIsClosed(): void {
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    if (error.code !== "EPIPE") throw error;
    if (exitsWhenClosed) process.exit();
    closed.abort();
  });
  // A warning that cannot be delivered must not crash a command, and there is nowhere left to report the error.
  process.stderr.on("error", () => {});
}

/**
 * Discards further output after a closed pipe instead of exiting. A command must call this if it still has changes,
 * cleanup or a verdict ahead when it first prints; otherwise it would report success for unfinished work.
 * Returns a signal that is aborted when a write finds the pipe closed.
 */
export function continueWhenOutputIsClosed(): AbortSignal {
  exitsWhenClosed = false;
  return closed.signal;
}
