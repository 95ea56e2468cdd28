// Debian's etcdctl, talking to a cluster.
import assert from "node:assert/strict";
import type { Cluster } from "../../support/cluster/cluster.ts";
import { type Outcome, RunningProgram, type RunOptions, runProgram } from "../../support/run-program.ts";

/** Its own limits are 2 s for a connection and 5 s for a command: too short on a busy machine. */
const ENVIRONMENT = { ETCDCTL_API: "3", ETCDCTL_DIAL_TIMEOUT: "60s", ETCDCTL_COMMAND_TIMEOUT: "60s" };

/** etcdctl with all members of a cluster as endpoints, or with others. */
export class Etcdctl {
  readonly #endpoints: string;

  constructor(target: Cluster | string) {
    this.#endpoints = typeof target === "string" ? target : target.endpoints;
  }

  /** Runs a command to its end. */
  run(words: readonly string[], { env = {}, ...options }: RunOptions = {}): Promise<Outcome> {
    return runProgram("etcdctl", this.#words(words), { ...options, env: { ...ENVIRONMENT, ...env } });
  }

  /** What a command prints that succeeds. */
  async prints(...words: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await this.run(words);
    assert.equal(status, 0, `etcdctl ${words.join(" ")}: ${stderr}${stdout}`);
    return stdout;
  }

  /** The lines that a command prints that succeeds. */
  async lines(...words: readonly string[]): Promise<readonly string[]> {
    return (await this.prints(...words)).split("\n").filter((line) => line !== "");
  }

  /** What a command prints to stderr that fails. */
  async fails(...words: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await this.run(words);
    assert.notEqual(status, 0, `etcdctl ${words.join(" ")} succeeded: ${stdout}`);
    return stderr;
  }

  /** Starts a command that runs on. */
  start(...words: readonly string[]): RunningProgram {
    return new RunningProgram("etcdctl", this.#words(words), { env: ENVIRONMENT });
  }

  #words(words: readonly string[]): readonly string[] {
    return [`--endpoints=${this.#endpoints}`, ...words];
  }
}
