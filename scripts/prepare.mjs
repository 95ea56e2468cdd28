// npm runs this after installing the dependencies of a clone, and before packing a git dependency: `npm install git+https://...`.
// Only the second needs dist/. npm copies a git dependency to a directory of its own, so there the command was typed outside the package.
// Plain JavaScript for Node 18, because it runs under the user's Node.
import { execSync, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));

function isClone() {
  const typedIn = path.relative(root, process.env.INIT_CWD ?? root);
  return !typedIn.startsWith("..") && !path.isAbsolute(typedIn);
}

/** --no-global: `npm install --global` hands its flag to the commands that it runs. */
function npm(words) {
  execSync(`npm ${words} --no-global`, { cwd: root, stdio: "inherit" });
}

if (isClone()) {
  // If that fails, the programs run from their sources.
  spawnSync(process.execPath, ["scripts/bundle/main.mjs", "--clone"], { cwd: root });
} else {
  // For a global installation npm does not install the compiler.
  if (!existsSync(path.join(root, "node_modules", "typescript-7"))) npm("ci --include=dev --ignore-scripts");
  npm("run build");
}
