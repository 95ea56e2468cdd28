// The processes of embedded members, as Linux's /proc shows them.
import assert from "node:assert/strict";
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import path from "node:path";

/** Returns the PIDs of all member processes for a directory, including those that have not acquired its lock. */
export function processesIn(dir: string): number[] {
  const wordsOf = (pid: number) => orEmpty(() => readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0"));
  return readdirSync("/proc")
    .map(Number)
    .filter((pid) => pid > 0 && wordsOf(pid).includes(`--data-dir=${dir}`));
}

/**
 * Returns the processes that have the store open. Each is checked twice, so that an exiting member and its successor
 * are not both counted.
 */
export function membersIn(dir: string): number[] {
  const hasStore = (pid: number) =>
    orEmpty(() => readdirSync(`/proc/${pid}/fd`))
      .flatMap((fd) => orEmpty(() => [readlinkSync(`/proc/${pid}/fd/${fd}`)]))
      .some((file) => file.startsWith(path.join(dir, "member", "store")));
  return processesIn(dir).filter(hasStore).filter(hasStore);
}

export function memberIn(dir: string): number {
  const [member, ...others] = membersIn(dir);
  assert.ok(member !== undefined && others.length === 0, `one member runs in ${dir}`);
  return member;
}

/** Returns an empty list if `read` throws, because a process may exit while its /proc entry is being read. */
function orEmpty(read: () => string[]): string[] {
  try {
    return read();
  } catch {
    return [];
  }
}
