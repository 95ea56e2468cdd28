// The pages that members serve at /ui. The package has them built; in a clone they are built when their sources have changed.
import { spawn } from "node:child_process";
import { existsSync, readdirSync, statSync } from "node:fs";
import path from "node:path";
import { PACKAGE_ROOT } from "../../package.ts";

const SCRIPT = path.join(PACKAGE_ROOT, "scripts", "build-site.ts");
/** Written last. */
const BUILT = path.join(PACKAGE_ROOT, "dist", "site", "cluster.html");

/** Starts to build the pages if that is needed, in a process of its own: members serve their clients meanwhile. Calls `failed` with the reason. */
export function buildPages(failed: (reason: string) => void): void {
  if (!existsSync(SCRIPT) || isBuilt()) return;
  const child = spawn(process.execPath, [SCRIPT], { stdio: ["ignore", "ignore", "pipe"] });
  let words = "";
  child.stderr.on("data", (text: Buffer) => {
    words += text.toString();
  });
  child.on("error", ({ message }) => failed(message));
  child.on("close", (status) => {
    if (status !== 0 && status !== null) failed(words.trim());
  });
  child.unref();
}

function isBuilt(): boolean {
  if (!existsSync(BUILT)) return false;
  const builtAt = statSync(BUILT).mtimeMs;
  // An editor's lock may be a link that leads nowhere.
  const changedAt = (file: string): number => statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  return [SCRIPT, ...filesIn("web"), ...filesIn("src")].every((file) => changedAt(file) <= builtAt);
}

function filesIn(folder: string): readonly string[] {
  const root = path.join(PACKAGE_ROOT, folder);
  return readdirSync(root, { recursive: true, encoding: "utf8" }).map((file) => path.join(root, file));
}
