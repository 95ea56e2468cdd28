// Helpers for calling the bundled `open`, both in the test process and in child processes.
import path from "node:path";
import type { TestContext } from "node:test";
import type * as embedded from "../../src/embedded/index.ts";
import type * as keelson from "../../src/index.ts";
import { freePorts } from "../support/cluster/ports.ts";
import { RunningProgram } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { library, project, withoutProc } from "./project.ts";

export const { open }: typeof embedded = await import(path.join(library, "embedded", "index.js"));
export const { Client, IndeterminateError }: typeof keelson = await import(path.join(library, "index.js"));

export const SECRET = "a secret of at least thirty-two characters";
export const linux = { skip: withoutProc };
process.env["XDG_CACHE_HOME"] = temporaryDirectory();

export async function clusterOf(...names: readonly string[]): Promise<Record<string, string>> {
  const ports = await freePorts(names.length);
  return Object.fromEntries(names.map((name, at) => [name, `127.0.0.1:${ports[at]}`]));
}

/** Runs `code` in a child process that imports `open` and has its own temporary directory. */
export function start(code: string, env: NodeJS.ProcessEnv = {}): RunningProgram & { readonly temporary: string } {
  const temporary = temporaryDirectory();
  const words = ["--input-type=module", "-e", `import { open } from "keelson/embedded";\n${code}`];
  const program = new RunningProgram(process.execPath, words, { cwd: project, env: { TMPDIR: temporary, ...env } });
  return Object.assign(program, { temporary });
}

/** Collects what members log, instead of printing it. */
export function logOf(t: TestContext): () => string {
  const { mock } = t.mock.method(console, "error", () => undefined);
  return () => mock.calls.map(({ arguments: [line] }) => line).join("\n");
}
