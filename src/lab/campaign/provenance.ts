// The provenance of a result: version, commit, Node version and machine.
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import os from "node:os";
import path from "node:path";

/** Where a result comes from. */
export interface Provenance {
  readonly version: string;
  /** Absent in an installed package. A "+" at its end: the sources had changes that were not committed. */
  readonly commit?: string;
  readonly node: string;
  readonly platform: string;
  readonly cores: number;
}

/** The provenance of what this process computes. */
export function provenanceOf({ root, version }: { readonly root: string; readonly version: string }): Provenance {
  const commit = commitOfSources(root);
  return {
    version,
    ...(commit !== undefined && { commit }),
    node: process.version,
    platform: `${process.platform} ${process.arch}`,
    cores: os.availableParallelism(),
  };
}

/** Only a clone has a commit. For an installed package, git would report that of the enclosing project. */
function commitOfSources(root: string): string | undefined {
  if (!existsSync(path.join(root, ".git"))) return undefined;
  const commit = git(root, "rev-parse", "--short=12", "HEAD");
  return commit && `${commit}${git(root, "status", "--porcelain", "--", "src") === "" ? "" : "+"}`;
}

function git(root: string, ...words: readonly string[]): string | undefined {
  const { status, stdout } = spawnSync("git", words, { cwd: root, encoding: "utf8" });
  return status === 0 ? stdout.trim() : undefined;
}
