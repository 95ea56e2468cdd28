// Prepares a clone: installs the locked packages and Node 26, and bundles the programs. It skips each step whose result
// is up to date, so `npm start` and `npm test` always run it first.
// Plain JavaScript for Node 18: it runs before Node 26 is installed.
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { chmodSync, existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { isCurrent } from "./build-stamp.mjs";
import { CLONE_NODE, ensureNode, NODE_VERSION } from "./install-node.mjs";
import { npmCi } from "./npm-ci.mjs";

const LAUNCHERS = ["bin/keelson", "3700kvstore", "run"];

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const stampFile = path.join(root, "node_modules", ".keelson-setup");

/** The inputs of node_modules: the lock file, Node's version, and the platform (two machines may share a clone). */
function wantedStamp() {
  const lock = readFileSync(path.join(root, "package-lock.json"));
  return `${createHash("sha256").update(lock).digest("hex")} ${NODE_VERSION} ${process.platform} ${process.arch}\n`;
}

/**
 * Returns the stamp of the last installation, or undefined if a package is missing, for example because another npm
 * command removed it.
 */
function installedStamp() {
  const { dependencies, devDependencies } = JSON.parse(readFileSync(path.join(root, "package.json"), "utf8"));
  const names = Object.keys({ ...dependencies, ...devDependencies });
  const isComplete = names.every((name) => existsSync(path.join(root, "node_modules", name)));
  return isComplete && existsSync(stampFile) ? readFileSync(stampFile, "utf8") : undefined;
}

/** Some tools drop the file modes when they extract a ZIP archive. */
function makeLaunchersExecutable() {
  for (const launcher of LAUNCHERS) {
    const file = path.join(root, launcher);
    const { mode } = statSync(file);
    if ((mode & 0o111) === 0) chmodSync(file, mode | 0o111);
  }
}

const wanted = wantedStamp();
const installed = installedStamp();
const needsInstall = installed !== wanted;
if (needsInstall) {
  const reason = installed === undefined ? "node_modules is missing or incomplete" : "node_modules is out of date";
  console.error(`setup: ${reason}: installing the locked packages (npm ci, up to a minute)`);
  if (!npmCi(root)) {
    console.error("setup: npm ci failed, see above. It needs the npm registry; `npm run setup` tries again.");
    process.exit(1);
  }
}
if (!ensureNode()) process.exit(1);
if (needsInstall) writeFileSync(stampFile, wanted);
makeLaunchersExecutable();

// Without a bundle the programs run from their sources, which is only slower.
if (!isCurrent("bundle")) {
  const { status, stderr } = spawnSync(CLONE_NODE, ["scripts/bundle/main.mjs", "--clone"], {
    cwd: root,
    encoding: "utf8",
  });
  if (status !== 0)
    console.error(`setup: the programs will start more slowly, because they cannot be bundled:\n${stderr.trim()}`);
}
