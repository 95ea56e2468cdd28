// A test project that contains the package's bundles, which is faster than packing and installing the package.
// installed.ts tests the real installation.
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, readFileSync, symlinkSync } from "node:fs";
import path from "node:path";
import { ROOT } from "../support/repository.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

/** Programs in this directory can import "keelson" and "keelson/embedded". */
export const project = temporaryDirectory();
export const library = path.join(project, "node_modules", "keelson", "dist", "library");

const installed = path.join(project, "node_modules", "keelson");
mkdirSync(installed, { recursive: true });
copyFileSync(path.join(ROOT, "package.json"), path.join(installed, "package.json"));
symlinkSync(path.join(ROOT, "node_modules"), path.join(installed, "node_modules"));
execFileSync(process.execPath, [path.join(ROOT, "scripts", "bundle", "main.mjs"), "--into", installed]);

/** The option `skip` of a test that finds processes in /proc. */
export const withoutProc = process.platform !== "linux" && "needs Linux";

/** The process ids of a program's members. */
export function childrenOf(pid: number | undefined): number[] {
  return readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ").filter(Boolean).map(Number);
}

/** Returns true if the process is gone or is a zombie, as happens when no parent reaps it. */
export function hasExited(pid: number): boolean {
  try {
    return /\) [ZX] /.test(readFileSync(`/proc/${pid}/stat`, "utf8"));
  } catch {
    return true;
  }
}
