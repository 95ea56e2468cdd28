// The provenance of a result: version, commit, build, Node version and machine.
import { spawnSync } from "node:child_process";
import { existsSync, globSync, readFileSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import * as z from "zod";
import { digestOf } from "./digest.ts";

/** Where a result comes from. */
export interface Provenance {
  readonly version: string;
  /** Absent in an installed package. A trailing "+" means that the sources had uncommitted changes. */
  readonly commit?: string;
  /**
   * A digest of the code. It distinguishes builds that have one version and no commit, or uncommitted changes. Absent
   * in release 0.1.
   */
  readonly build?: string;
  readonly node: string;
  readonly platform: string;
  readonly cores: number;
}

/** The schema of a report's provenance. */
export const PROVENANCE = z.object({
  version: z.string(),
  commit: z.string().optional(),
  build: z.string().optional(),
  node: z.string(),
  platform: z.string(),
  cores: z.int(),
});

/** Returns the provenance of the running process. */
export function provenanceOf({ root, version }: { readonly root: string; readonly version: string }): Provenance {
  const commit = commitOfSources(root);
  return {
    version,
    ...(commit !== undefined && { commit }),
    build: buildDigest(root),
    node: process.version,
    platform: `${process.platform} ${process.arch}`,
    cores: os.availableParallelism(),
  };
}

/** Describes the Keelson build and Node version. Reports can be merged only if their descriptions are equal. */
export function describeCode({ version, commit, build, node }: Provenance): string {
  const ids = [
    ...(commit === undefined ? [] : [`commit ${commit}`]),
    ...(build === undefined ? [] : [`build ${build}`]),
  ];
  return `keelson ${version}${ids.length === 0 ? "" : ` (${ids.join(", ")})`} on Node ${node}`;
}

/** Hashes the sources in a git clone, or the bundle in a package or container image, which has no sources. */
function buildDigest(root: string): string {
  const pattern = existsSync(path.join(root, "src")) ? "src/**/*.ts" : "dist/programs/*.mjs";
  const files = globSync(pattern, { cwd: root }).filter((file) => !file.endsWith(".test.ts"));
  return digestOf(files.sort().flatMap((file) => [file, readFileSync(path.join(root, file))]));
}

/** Only a clone has a commit. For an installed package, git would report that of the enclosing project. */
function commitOfSources(root: string): string | undefined {
  if (!existsSync(path.join(root, ".git"))) return undefined;
  const commit = git(root, "rev-parse", "--short=12", "HEAD");
  return commit && `${commit}${git(root, "status", "--porcelain", "--", "src") === "" ? "" : "+"}`;
}

function git(root: string, ...args: readonly string[]): string | undefined {
  const { status, stdout } = spawnSync("git", args, { cwd: root, encoding: "utf8" });
  return status === 0 ? stdout.trim() : undefined;
}
