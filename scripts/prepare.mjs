// npm runs this script after installing the dependencies of a clone, and before packing a git dependency (`npm install
// git+https://...`). Only a git dependency needs dist/. npm builds it in a temporary directory, so we can recognize
// that case by INIT_CWD being outside the package.
// This file is plain JavaScript for Node 18, because it runs with the user's Node version.
import { execSync, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { CLONE_NODE, ensureNode } from "./install-node.mjs";
import { npmCi } from "./npm-ci.mjs";

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));

function isClone() {
  const typedIn = path.relative(root, process.env.INIT_CWD ?? root);
  return !typedIn.startsWith("..") && !path.isAbsolute(typedIn);
}

function prepareClone() {
  if (!ensureNode()) process.exit(1);
  // If bundling fails, the programs run from their sources.
  spawnSync(CLONE_NODE, ["scripts/bundle/main.mjs", "--clone"], { cwd: root });
}

/** Everything that this installs stays in npm's temporary copy of the repository. */
function buildGitDependency() {
  // For a global installation npm does not install the compiler.
  const hasCompiler = existsSync(path.join(root, "node_modules", "typescript-7"));
  if (!hasCompiler && !npmCi(root)) process.exit(1);
  if (!ensureNode()) process.exit(1);
  // --no-global: `npm install --global` passes its flag on to the commands that it runs.
  execSync("npm run build --no-global", { cwd: root, stdio: "inherit" });
}

if (isClone()) prepareClone();
else buildGitDependency();
