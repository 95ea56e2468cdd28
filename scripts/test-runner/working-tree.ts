// Identifies the content of a clone's working tree.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

/** The files that git does not ignore, whether they are committed or not. */
export class WorkingTree implements Disposable {
  readonly #root: string;
  readonly #directory = mkdtempSync(path.join(tmpdir(), "keelson-index-"));
  /** A private index leaves the user's alone. The variables are copied, because the quick tier masks git in PATH. */
  readonly #env = { ...process.env, GIT_INDEX_FILE: path.join(this.#directory, "index") };

  constructor(root: string) {
    this.#root = root;
    this.#git("read-tree", "HEAD"); // a tracked file counts even if it matches .gitignore
  }

  /** The hash of the tree that a commit of all these files would have. Later calls read only the changed files. */
  hash(): string {
    this.#git("add", "--all");
    return this.#git("write-tree");
  }

  [Symbol.dispose](): void {
    rmSync(this.#directory, { recursive: true });
  }

  #git(...args: readonly string[]): string {
    return execFileSync("git", args, { cwd: this.#root, env: this.#env, encoding: "utf8", stdio: "pipe" }).trim();
  }
}
