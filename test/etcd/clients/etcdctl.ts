// Runs Debian's etcdctl against a test cluster.
import assert from "node:assert/strict";
import type { Cluster } from "../../support/cluster/cluster.ts";
import { type Outcome, RunningProgram, type RunOptions, runProgram } from "../../support/run-program.ts";

/** etcdctl's default timeouts (2 s to connect, 5 s per command) are too short for a busy machine. */
const ENVIRONMENT = { ETCDCTL_API: "3", ETCDCTL_DIAL_TIMEOUT: "60s", ETCDCTL_COMMAND_TIMEOUT: "60s" };

/** Runs etcdctl against all members of a cluster, or against the given endpoints. */
export class Etcdctl {
  readonly #endpoints: string;

  constructor(target: Cluster | string) {
    this.#endpoints = typeof target === "string" ? target : target.endpoints;
  }

  /** Runs a command and waits for it to exit. */
  run(words: readonly string[], { env = {}, ...options }: RunOptions = {}): Promise<Outcome> {
    return runProgram("etcdctl", this.#words(words), { ...options, env: { ...ENVIRONMENT, ...env } });
  }

  /** Runs a command, asserts that it succeeds, and returns its stdout. */
  async prints(...words: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await this.run(words);
    assert.equal(status, 0, `etcdctl ${words.join(" ")}: ${stderr}${stdout}`);
    return stdout;
  }

  /** Like `prints`, but returns the non-empty lines. */
  async lines(...words: readonly string[]): Promise<readonly string[]> {
    return (await this.prints(...words)).split("\n").filter((line) => line !== "");
  }

  /** Runs a command, asserts that it fails, and returns its stderr. */
  async fails(...words: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await this.run(words);
    assert.notEqual(status, 0, `etcdctl ${words.join(" ")} succeeded: ${stdout}`);
    return stderr;
  }

  /** Starts a long-running command, such as `watch`. */
  start(...words: readonly string[]): RunningProgram {
    return new RunningProgram("etcdctl", this.#words(words), { env: ENVIRONMENT });
  }

  #words(words: readonly string[]): readonly string[] {
    return [`--endpoints=${this.#endpoints}`, ...words];
  }
}
