// Loads turn-probe.ts into members, and queries the duration of their longest event loop iteration.
import { existsSync, readFileSync, rmSync } from "node:fs";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import type { MemberProcess } from "../test/support/cluster/member-process.ts";
import { temporaryDirectory } from "../test/support/temporary-directory.ts";
import { DIRECTORY_VARIABLE } from "./turn-probe.ts";

const POLL_MS = 50;

/** Measures every member of Keelson that this process starts from now on. */
export class Turns {
  readonly #notes = temporaryDirectory();

  constructor() {
    const probe = pathToFileURL(path.join(import.meta.dirname, "turn-probe.ts"));
    const { NODE_OPTIONS = "" } = process.env;
    Object.assign(process.env, {
      NODE_OPTIONS: `${NODE_OPTIONS} --import=${probe}`,
      [DIRECTORY_VARIABLE]: this.#notes,
    });
  }

  /** Returns the longest event loop iteration since the last call, in ms of CPU time. */
  async longestMs(member: MemberProcess): Promise<number> {
    const file = path.join(this.#notes, String(member.pid));
    rmSync(file, { force: true });
    member.signal("SIGUSR2");
    while (!existsSync(file)) {
      if (!member.isRunning) throw new Error(`${member.name} has exited`);
      await delay(POLL_MS);
    }
    return Math.round(Number(readFileSync(file, "utf8")));
  }
}
