// The interface of a part of the platform tests, and the functions that all parts use to run their steps.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import packageJson from "../../package.json" with { type: "json" };
import { type Block, Section } from "../docs/manual/page.ts";
import { eventually } from "../support/eventually.ts";
import { ROOT } from "../support/repository.ts";
import { type ProgramOptions, runProgram } from "../support/run-program.ts";

/** The limit for each command and each wait. Emulation is 10 to 20 times slower than native execution. */
export const DEADLINE_MS = 600_000;

/** The stages `prepare` and `test` run in separate processes, which share an initially empty working directory. */
export interface Part {
  /** The programs that must be installed. */
  readonly programs: readonly string[];
  /** Builds and downloads what `test` needs. */
  readonly prepare: () => Promise<void>;
  /** Runs the steps, in a network namespace that has only loopback. Rejects at the first failure. */
  readonly test: () => Promise<void>;
}

/** Runs `action`, and prints its outcome. A failure ends the part, because each step depends on the earlier ones. */
export async function step<T>(name: string, action: () => Promise<T>): Promise<T> {
  const began = performance.now();
  let mark = "✖";
  try {
    const result = await action();
    mark = "✔";
    return result;
  } finally {
    console.log(`${mark} ${name} (${Math.round((performance.now() - began) / 1000)} s)`);
  }
}

/** Like `eventually`, but with a longer deadline, and with pauses that leave the CPU to the emulator. */
export function until<T>(condition: string, attempt: () => T | false | Promise<T | false>): Promise<T> {
  return eventually(condition, attempt, { timeoutMs: DEADLINE_MS, intervalMs: 2000 });
}

/** Runs a bash script on the host, and returns its trimmed output. Rejects if any of its commands fails. */
export async function shell(script: string, options: ProgramOptions = {}): Promise<string> {
  const words = ["-e", "-o", "pipefail", "-c", script];
  const { status, stdout, stderr } = await runProgram("bash", words, { input: "", timeoutMs: DEADLINE_MS, ...options });
  assert.ok(status === 0, `${script.trim()}\nfailed with status ${status}:\n${stdout}${stderr}`);
  return stdout.trim();
}

/** The commands in a block of the manual. A line that ends with a backslash continues on the next line. */
export function commandsOf({ text }: Block): readonly string[] {
  return text.trim().split(/(?<!\\)\n/);
}

/** Packs the clone with the manual's command, unless an earlier part has done so. Returns the path of the archive. */
export async function packedPackage(): Promise<string> {
  const archive = path.join(tmpdir(), `keelson-${packageJson.version}.tgz`);
  const pack = new Section("install", "Install the package").next().text;
  if (!existsSync(archive)) await shell(pack, { cwd: ROOT, env: { npm_config_pack_destination: tmpdir() } });
  return archive;
}
