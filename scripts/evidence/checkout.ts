// A temporary git worktree of the measured commit. Work in the clone can continue without changing what is measured.
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { Refusal } from "./part.ts";

/** Build outputs and caches in node_modules. They are specific to the clone's sources, so they are not copied. */
const BUILT = /^\.(cache|keelson-bundle|keelson-site)/;

/** Disposing of it removes the worktree. */
export interface Checkout extends Disposable {
  readonly root: string;
}

/** The full hash of a revision, such as HEAD. */
export function resolveCommit(clone: string, revision: string): string {
  try {
    return git(clone, "rev-parse", "--verify", "--end-of-options", `${revision}^{commit}`);
  } catch {
    throw new Refusal(`this clone has no commit ${revision}`);
  }
}

export function hasUncommittedCode(clone: string): boolean {
  return git(clone, "status", "--porcelain", "--", ".", ":!docs", ":!*.md") !== "";
}

/** Checks out a commit, with the packages that the clone has installed. */
export function checkOut(clone: string, commit: string): Checkout {
  const root = realpathSync(mkdtempSync(path.join(os.tmpdir(), "keelson-measured-")));
  git(clone, "worktree", "add", "--detach", root, commit);
  const remove = (): void => void git(clone, "worktree", "remove", "--force", root);
  try {
    copyPackages(path.join(clone, "node_modules"), path.join(root, "node_modules"));
  } catch (error) {
    remove();
    throw error;
  }
  return { root, [Symbol.dispose]: remove };
}

/** Uses hard links where it can. Unlike a symbolic link, they outlast an `npm ci` in the clone. */
export function copyPackages(from: string, to: string): void {
  const names = readdirSync(from).filter((name) => !BUILT.test(name));
  mkdirSync(to);
  if (spawnSync("cp", ["-al", ...names, to], { cwd: from, stdio: "ignore" }).status === 0) return;
  rmSync(to, { recursive: true });
  for (const name of names)
    cpSync(path.join(from, name), path.join(to, name), { recursive: true, verbatimSymlinks: true });
}

function git(clone: string, ...words: readonly string[]): string {
  return execFileSync("git", words, { cwd: clone, encoding: "utf8", stdio: "pipe" }).trim();
}
