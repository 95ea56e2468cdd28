// Memory cgroups for containers. Each is a child of this process's own cgroup, so the limits of that one still apply.
import { mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { eventually } from "../support/eventually.ts";

let created = 0;

export class MemoryCgroup implements AsyncDisposable {
  readonly directory: string;

  /** Throws a system error if this process cannot create a cgroup. */
  constructor(limitBytes: number) {
    const own = readFileSync("/proc/self/cgroup", "utf8");
    const version1 = /^\d+:memory:(.*)$/m.exec(own)?.[1];
    const parent = version1 === undefined ? (/^0::(.*)$/m.exec(own)?.[1] ?? "") : `memory${version1}`;
    const limitFile = version1 === undefined ? "memory.max" : "memory.limit_in_bytes";
    this.directory = path.join("/sys/fs/cgroup", parent, `keelson-${process.pid}-${++created}`);
    mkdirSync(this.directory);
    try {
      writeFileSync(path.join(this.directory, limitFile), String(limitBytes), { flag: "r+" });
    } catch (error) {
      rmdirSync(this.directory);
      throw error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await eventually("the cgroup has no processes", () => rmdirSync(this.directory));
  }
}

/** The `skip` option of a test: false if this process can create memory cgroups, else the reason. */
export function skipWithoutCgroups(): string | false {
  try {
    rmdirSync(new MemoryCgroup(2 ** 30).directory);
    return false;
  } catch {
    return "needs the right to create a memory cgroup below its own";
  }
}
