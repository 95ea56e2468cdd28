// Lists the sample programs that were written from the manual, and runs them in a user's project.
import assert from "node:assert/strict";
import { cpSync, mkdirSync, readdirSync, rmSync, symlinkSync } from "node:fs";
import path from "node:path";
import { Cluster } from "../support/cluster/cluster.ts";
import { freePorts } from "../support/cluster/ports.ts";
import { ROOT } from "../support/repository.ts";
import { inheritedEnvironment, runProgram } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { checkOut, FIXTURES, fixtureOf, LAST_RELEASE, RELEASES, type Release } from "./releases.ts";
import { transcriptOf } from "./transcript.ts";

/** Shorter than the 300 s test timeout, so that the steps before a hang are reported. */
const RUN_TIMEOUT_MS = 240_000;

/** Variables of the developer or the test runner that would change what a program does or prints. */
const FOREIGN_VARIABLES = /^(KEELSON_|ETCDCTL_|NODE_TEST_|FORCE_COLOR$)/;

export interface Program {
  /** The release that first documented its features, and its file, such as "59485f49/client.mjs". */
  readonly name: string;
  readonly file: string;
}

export const PROGRAMS: readonly Program[] = RELEASES.flatMap((release) =>
  readdirSync(fixtureOf(release, "programs")).map((name) => ({
    name: `${release}/${name}`,
    file: path.join(fixtureOf(release, "programs"), name),
  })),
);

/** The fixture with the transcript of a program under the last release. */
export function transcriptFile({ name }: Program): string {
  return fixtureOf(LAST_RELEASE, path.join("transcripts", `${name}.txt`));
}

/** Builds a release, and returns the package's directory. Without sources, its launchers run what a user would run. */
export async function buildRelease(release: Release): Promise<string> {
  const directory = checkOut(release);
  await runNode(["scripts/bundle/main.mjs"], directory);
  rmSync(path.join(directory, "src"), { recursive: true });
  return directory;
}

/** Builds today's code, outside the clone. */
export async function buildToday(): Promise<string> {
  const directory = temporaryDirectory();
  await runNode(["scripts/bundle/main.mjs", "--into", directory], ROOT);
  for (const file of ["bin", "package.json"])
    cpSync(path.join(ROOT, file), path.join(directory, file), { recursive: true });
  symlinkSync(path.join(ROOT, "node_modules"), path.join(directory, "node_modules"));
  return directory;
}

async function runNode(words: readonly string[], cwd: string): Promise<void> {
  const { status, stdout, stderr } = await runProgram(process.execPath, words, { cwd });
  assert.equal(status, 0, stdout + stderr);
}

/**
 * Runs a program in a new project that depends on the package. For client and CLI programs, it also starts a member
 * from the same package. Stderr is not part of the transcript, because embedded members log to it.
 */
export async function runInProject(
  { file }: Program,
  built: string,
): Promise<{ readonly transcript: string; readonly stderr: string }> {
  const name = path.basename(file);
  const project = temporaryDirectory();
  cpSync(path.join(FIXTURES, "support"), project, { recursive: true });
  cpSync(file, path.join(project, name));
  mkdirSync(path.join(project, "node_modules"));
  symlinkSync(built, path.join(project, "node_modules", "keelson"));

  await using cleanup = new AsyncDisposableStack();
  const endpoint = /^(client|command-line)/.test(name) ? await startMember(built, cleanup) : undefined;
  const inherited = Object.entries(inheritedEnvironment()).filter(([key]) => !FOREIGN_VARIABLES.test(key));
  const searched = [path.join(built, "bin"), path.dirname(process.execPath), process.env["PATH"]];
  const env = {
    ...Object.fromEntries(inherited),
    PATH: searched.join(path.delimiter),
    NODE_COMPILE_CACHE: path.join(built, "cache"),
    KEELSON_ENDPOINTS: endpoint,
    FREE_ADDRESSES: (await freePorts(3)).map((port) => `127.0.0.1:${port}`).join(","),
  };
  const options = { cwd: project, env, inheritsEnv: false, input: "", timeoutMs: RUN_TIMEOUT_MS };
  const outcome = await runProgram(name.endsWith(".sh") ? "sh" : process.execPath, [name], options);
  return { transcript: transcriptOf(outcome), stderr: outcome.stderr };
}

/** Starts a member from a built package, and resolves with its endpoint. */
async function startMember(checkout: string, cleanup: AsyncDisposableStack): Promise<string> {
  const member = cleanup.use(await Cluster.start({ product: "keelson", checkout })).member(0);
  return new URL(member.clientUrl).host;
}
