// A slow, hung or failing disk for a real member: strace intercepts its writes and syncs.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";

const CALLS = "pwrite64,pwritev,fdatasync,fsync";
/** Longer than any test. */
export const HANG_MS = 600_000;

interface Traced {
  readonly pid: number | undefined;
}

/** Delays each write and sync of a member until the result is disposed. */
export function delayDisk(member: Traced, ms: number): Promise<AsyncDisposable> {
  return attach(member, ["-o/dev/null", `-etrace=${CALLS}`, `-einject=${CALLS}:delay_enter=${ms}ms`]);
}

interface DiskFailure {
  readonly calls: string;
  readonly files: readonly string[];
  /** Each attempt is a line of this file, with its path in `<>`. */
  readonly traceFile: string;
  readonly code?: "EIO" | "ENOSPC";
}

/** Fails these system `calls` on the `files`, by default with EIO. */
export function failDisk(
  member: Traced,
  { calls, files, traceFile, code = "EIO" }: DiskFailure,
): Promise<AsyncDisposable> {
  return attach(member, [
    `-o${traceFile}`,
    "-y",
    "-s0",
    ...files.map((file) => `-P${file}`),
    `-etrace=${calls}`,
    `-einject=${calls}:error=${code}`,
  ]);
}

async function attach({ pid }: Traced, options: readonly string[]): Promise<AsyncDisposable> {
  const strace = spawn("strace", ["-f", `-p${pid}`, ...options]);
  const exited = once(strace, "exit");
  assert.match(String(await once(strace.stderr, "data")), /attached/);
  return {
    async [Symbol.asyncDispose]() {
      strace.kill("SIGKILL");
      await exited;
    },
  };
}
