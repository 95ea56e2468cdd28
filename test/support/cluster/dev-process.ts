// `keelson dev` as a process: a cluster of three that restarts its own members.
import assert from "node:assert/strict";
import { eventually } from "../eventually.ts";
import { KEELSON } from "../repository.ts";
import { RunningProgram } from "../run-program.ts";
import { temporaryDirectory } from "../temporary-directory.ts";
import { freePortPairs } from "./ports.ts";

interface DevOptions {
  readonly flags?: readonly string[];
  /** Default: a short election timeout, for a quick start. */
  readonly memberFlags?: readonly string[];
  /** The members' client ports. Default: no --ports flag. */
  readonly ports?: readonly number[];
}

export class DevProcess extends RunningProgram {
  readonly directory: string;
  readonly ports: readonly number[];

  constructor(
    directory: string,
    { flags = [], memberFlags = ["--election-timeout=500"], ports = [] }: DevOptions = {},
  ) {
    const portFlags = ports.length === 0 ? [] : [`--ports=${ports.join(",")}`];
    super(KEELSON, ["dev", `--data-dir=${directory}`, ...portFlags, ...flags, "--", ...memberFlags], { input: "" });
    this.directory = directory;
    this.ports = ports;
  }

  /** Starts a new cluster on free ports, and doesn't wait until it serves. */
  static async start(options: Omit<DevOptions, "ports"> = {}): Promise<DevProcess> {
    return new DevProcess(temporaryDirectory(), { ...options, ports: await freePortPairs(3) });
  }

  get clientUrls(): readonly string[] {
    return this.ports.map((port) => `http://127.0.0.1:${port}`);
  }

  /** The process IDs of m1, m2 and m3 that it printed when it became ready. */
  get memberPids(): readonly number[] {
    return Array.from(this.output.matchAll(/process (\d+)$/gm), ([, pid]) => Number(pid));
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await super[Symbol.asyncDispose]();
    await processesExit(this.memberPids);
  }
}

/** Waits until processes that are not children of this one have exited. */
export async function processesExit(pids: readonly number[]): Promise<void> {
  for (const pid of pids) await eventually(`process ${pid} exits`, () => assert.throws(() => process.kill(pid, 0)));
}
