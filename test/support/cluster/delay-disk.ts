// A slow or hung disk for a real member: strace delays its writes and syncs.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";

const CALLS = "pwrite64,pwritev,fdatasync,fsync";
/** Longer than any test. */
export const HANG_MS = 600_000;

/** Delays each write and sync of a member until the result is disposed. */
export async function delayDisk({ pid }: { readonly pid: number | undefined }, ms: number): Promise<AsyncDisposable> {
  const words = ["-f", "-o/dev/null", `-p${pid}`, `-etrace=${CALLS}`, `-einject=${CALLS}:delay_enter=${ms}ms`];
  const strace = spawn("strace", words);
  const exited = once(strace, "exit");
  assert.match(String(await once(strace.stderr, "data")), /attached/);
  return {
    async [Symbol.asyncDispose]() {
      strace.kill("SIGKILL");
      await exited;
    },
  };
}
