// The package as a user gets it: packed, and installed into an empty project.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { ROOT } from "./repository.ts";
import { temporaryDirectory } from "./temporary-directory.ts";

const binaries = path.join(ROOT, "node_modules", ".bin");
/** The temporary directory. Its path contains a space, like many home directories on Windows and macOS. */
export const workshop = temporaryDirectory("keelson package-");
export const project = path.join(workshop, "project");
/** The symlink to the CLI that npm creates. */
export const program = path.join(project, "node_modules", ".bin", "keelson");

interface PackageJson {
  readonly version: string;
  readonly exports: Readonly<Record<string, unknown>>;
}

export const packageJson = JSON.parse(readFileSync(path.join(ROOT, "package.json"), "utf8")) as PackageJson;

/** "keelson", "keelson/raft", …: the entries that hold code. */
export const entries = Object.keys(packageJson.exports)
  .filter((entry) => !entry.endsWith(".json"))
  .map((entry) => path.posix.join("keelson", entry));

/** The environment of a user's shell: the same Node, but no variables of the npm and the runner that run the tests. */
export const env = {
  ...Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) => !/^(npm_(package|lifecycle)_|INIT_CWD$|NODE_COMPILE_CACHE$|NODE_TEST_|KEELSON_SEED$)/.test(name),
    ),
  ),
  PATH: `${binaries}${path.delimiter}${process.env["PATH"]}`,
  XDG_CACHE_HOME: path.join(workshop, "cache"),
};

/** Runs a program and returns its stdout. If it fails, the error has all its output. */
export function run(file: string, words: readonly string[], directory: string): string {
  try {
    return execFileSync(file, words, { cwd: directory, env, encoding: "utf8", stdio: "pipe" });
  } catch (error) {
    const { stdout = "", stderr = "" } = error as { stdout?: string; stderr?: string };
    throw new Error(`${file} ${words.join(" ")} failed:\n${stdout}${stderr}`);
  }
}

/** The names that `entry` exports at run time, imported as an installed package. */
export function exportedNames(entry: string): string[] {
  const script = `import(${JSON.stringify(entry)}).then((m) => console.log(JSON.stringify(Object.keys(m))))`;
  return JSON.parse(run("node", ["-e", script], project)) as string[];
}

/**
 * Installs the package into `project` until the process exits, and returns the path of its tarball. Packing rewrites
 * dist/ in the clone, so only one test file of each tier may call this.
 */
export function installPackage(): string {
  run("npm", ["pack", "--pack-destination", workshop], ROOT);
  const packed = readdirSync(workshop).filter((file) => file.endsWith(".tgz"));
  assert.equal(packed.length, 1);
  const tarball = path.join(workshop, String(packed[0]));
  mkdirSync(project);
  writeFileSync(
    path.join(project, "package.json"),
    JSON.stringify({ name: "consumer", private: true, type: "module" }),
  );
  run("npm", ["install", "--no-audit", "--no-fund", "--prefer-offline", tarball], project);
  return tarball;
}
