// Temporary directories for tests and benchmarks.
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

const directories: string[] = [];

/**
 * Creates an empty directory whose path contains no symbolic link. It is removed when this process exits, which is
 * after every hook of every test: no test has to stop its servers in a particular order. If the process fails, its
 * directories stay for inspection.
 */
export function temporaryDirectory(prefix = "keelson-"): string {
  if (directories.length === 0) process.once("exit", removeAfterSuccess);
  const directory = realpathSync(mkdtempSync(path.join(tmpdir(), prefix)));
  directories.push(directory);
  return directory;
}

function removeAfterSuccess(exitCode: number): void {
  if (exitCode === 0) removeTemporaryDirectories();
}

/** Removes this process's directories now, for a command whose failure leaves nothing to inspect. */
export function removeTemporaryDirectories(): void {
  // The retries are for a child process that is still exiting, and writing.
  for (const directory of directories) rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
}
