// Handles a closed pipe, as in `keelson … | head`. It is not an error, and doesn't change the exit status.

/** The status that a shell reports for a process that SIGPIPE has killed. */
const SIGPIPE_STATUS = 141;

const closed = new AbortController();
let exitsWhenClosed = true;
let statusWithoutVerdict = 0;

/** Makes the process exit quietly when a write finds standard output closed. */
export function exitWhenOutputIsClosed(): void {
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    if (error.code !== "EPIPE") throw error;
    if (exitsWhenClosed) process.exit(process.exitCode ?? statusWithoutVerdict);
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

/**
 * Makes a closed pipe exit with status 141 until the command sets `process.exitCode`. This is for a command whose
 * verdict is too far ahead to wait for after the reader has left.
 */
export function failWhenOutputIsClosed(): void {
  statusWithoutVerdict = SIGPIPE_STATUS;
}
