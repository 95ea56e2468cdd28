// Brings node_modules up to date with package-lock.json, and the bundle of the programs with src/; returns immediately if both are current.
// `npm start` and `npm test` run it first.
// Plain JavaScript for Node 18: it runs before Node 24 is installed.
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { isCurrent } from "./build-stamp.mjs";

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const stampFile = path.join(root, "node_modules", ".keelson-setup");

/** The inputs of node_modules: the lock, and the platform (a tree may be shared between two). */
function wantedStamp() {
  const lock = readFileSync(path.join(root, "package-lock.json"));
  return `${createHash("sha256").update(lock).digest("hex")} ${process.platform} ${process.arch}\n`;
}

/** Undefined if a package is missing, whatever the stamp says: another npm command may have removed it. */
function installedStamp() {
  const { dependencies, devDependencies } = JSON.parse(readFileSync(path.join(root, "package.json"), "utf8"));
  const names = Object.keys({ ...dependencies, ...devDependencies });
  const isComplete = names.every((name) => existsSync(path.join(root, "node_modules", name)));
  return isComplete && existsSync(stampFile) ? readFileSync(stampFile, "utf8") : undefined;
}

/** Runs npm without a shell where possible: npm names its own program when it runs a script. */
function npmCi() {
  const options = { cwd: root, stdio: ["ignore", "inherit", "inherit"] };
  // --include=dev: NODE_ENV=production would leave out the tools, and with them Node itself.
  const words = ["ci", "--include=dev", "--no-audit", "--no-fund", "--loglevel=error"];
  const npm = process.env.npm_execpath;
  if (npm?.endsWith(".js")) return spawnSync(process.execPath, [npm, ...words], options).status;
  return spawnSync("npm", words, { ...options, shell: process.platform === "win32" }).status;
}

const wanted = wantedStamp();
const installed = installedStamp();
if (installed !== wanted) {
  const reason = installed === undefined ? "node_modules is missing or incomplete" : "package-lock.json changed";
  console.error(`setup: ${reason}: installing the locked packages and Node 24 (npm ci, up to a minute)`);
  const status = npmCi();
  if (status !== 0) {
    console.error("setup: npm ci failed, see above. It needs the npm registry; `npm run setup` tries again.");
    process.exit(1);
  }
  writeFileSync(stampFile, wanted);
}

// Without a bundle the programs run from their sources, which is only slower.
if (!isCurrent("bundle")) {
  const { status, stderr } = spawnSync(process.execPath, ["scripts/bundle/main.mjs", "--clone"], {
    cwd: root,
    encoding: "utf8",
  });
  if (status !== 0)
    console.error(`setup: the programs will start more slowly, because they cannot be bundled:\n${stderr.trim()}`);
}
