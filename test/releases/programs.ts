// Lists the compatibility programs that were written from each release's manual, and runs them in a user's project.
import assert from "node:assert/strict";
import { cpSync, mkdirSync, readdirSync, rmSync, symlinkSync } from "node:fs";
import path from "node:path";
import { NEWEST_VERSION } from "../../src/db/replica/index.ts";
import { Cluster } from "../support/cluster/cluster.ts";
import { freePorts } from "../support/cluster/ports.ts";
import { ROOT } from "../support/repository.ts";
import { inheritedEnvironment, runProgram } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { CLUSTER_VERSIONS, checkOut, FIXTURES, fixtureOf, RELEASES, type Release } from "./releases.ts";
import { transcriptOf } from "./transcript.ts";

/** Shorter than the 300 s test timeout, so that the steps before a hang are reported. */
const RUN_TIMEOUT_MS = 240_000;

/** Variables of the developer or the test runner that would change what a program does or prints. */
const FOREIGN_VARIABLES = /^(KEELSON_|ETCDCTL_|NODE_TEST_|FORCE_COLOR$)/;

export interface Program {
  /** Its release and its file, such as "59485f49/client.mjs". */
  readonly name: string;
  readonly file: string;
  /** The releases that must support the program: its own, and all later ones. */
  readonly releases: readonly Release[];
}

/** A built package. It has no sources, so its launchers run what a user would run. */
export interface Package {
  readonly directory: string;
  readonly clusterVersion: number;
}

export const PROGRAMS: readonly Program[] = RELEASES.flatMap((release, at) =>
  readdirSync(fixtureOf(release, "programs")).map((name) => ({
    name: `${release}/${name}`,
    file: path.join(fixtureOf(release, "programs"), name),
    releases: RELEASES.slice(at),
  })),
);

/** The fixture with the transcript of a program under the code of a release. */
export function transcriptFile({ name }: Program, release: Release): string {
  return fixtureOf(release, path.join("transcripts", `${name}.txt`));
}

/** Builds the code of a release with its own scripts. */
export async function buildRelease(release: Release): Promise<Package> {
  const directory = checkOut(release);
  const compiler = ["node_modules/typescript/bin/tsc", "--project", "tsconfig.build.json", "--noCheck"];
  await runNode(release === "d036a0c" ? compiler : ["scripts/bundle/main.mjs"], directory);
  rmSync(path.join(directory, "src"), { recursive: true });
  return { directory, clusterVersion: CLUSTER_VERSIONS[release] };
}

/** Builds today's code, outside the clone. */
export async function buildToday(): Promise<Package> {
  const directory = temporaryDirectory();
  await runNode(["scripts/bundle/main.mjs", "--into", directory], ROOT);
  for (const file of ["bin", "package.json"])
    cpSync(path.join(ROOT, file), path.join(directory, file), { recursive: true });
  symlinkSync(path.join(ROOT, "node_modules"), path.join(directory, "node_modules"));
  return { directory, clusterVersion: NEWEST_VERSION };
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
  built: Package,
): Promise<{ readonly transcript: string; readonly stderr: string }> {
  const name = path.basename(file);
  const project = temporaryDirectory();
  cpSync(path.join(FIXTURES, "support"), project, { recursive: true });
  cpSync(file, path.join(project, name));
  mkdirSync(path.join(project, "node_modules"));
  symlinkSync(built.directory, path.join(project, "node_modules", "keelson"));

  await using cleanup = new AsyncDisposableStack();
  const endpoint = /^(client|command-line)/.test(name) ? await startMember(built, cleanup) : undefined;
  const inherited = Object.entries(inheritedEnvironment()).filter(([key]) => !FOREIGN_VARIABLES.test(key));
  const searched = [path.join(built.directory, "bin"), path.dirname(process.execPath), process.env["PATH"]];
  const env = {
    ...Object.fromEntries(inherited),
    PATH: searched.join(path.delimiter),
    NODE_COMPILE_CACHE: path.join(built.directory, "cache"),
    KEELSON_ENDPOINTS: endpoint,
    FREE_ADDRESSES: (await freePorts(3)).map((port) => `127.0.0.1:${port}`).join(","),
  };
  const options = { cwd: project, env, inheritsEnv: false, input: "", timeoutMs: RUN_TIMEOUT_MS };
  const outcome = await runProgram(name.endsWith(".sh") ? "sh" : process.execPath, [name], options);
  return { transcript: transcriptOf(outcome), stderr: outcome.stderr };
}

/** Starts a member, and resolves with its endpoint once it has reached its newest cluster version. */
async function startMember({ directory, clusterVersion }: Package, cleanup: AsyncDisposableStack): Promise<string> {
  const member = cleanup.use(await Cluster.start({ product: "keelson", checkout: directory })).member(0);
  if (clusterVersion > 1) await member.logs(`cluster version ${clusterVersion}`);
  return new URL(member.clientUrl).host;
}
