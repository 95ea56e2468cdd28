// Runs `npm ci` for the setup scripts.
// Plain JavaScript for Node 18: it runs before Node 26 is installed.
import { spawnSync } from "node:child_process";

/**
 * Installs the locked packages of the project in `directory`, and returns whether that succeeded. npm prints its own
 * errors. No package needs its install script, so the result doesn't depend on the user's `ignore-scripts` setting.
 */
export function npmCi(directory) {
  const args = [
    "ci",
    "--ignore-scripts",
    "--include=dev", // NODE_ENV=production would leave out the tools
    "--include=optional", // the prebuilt binaries
    "--no-global", // `npm install --global` passes its flag on to the scripts that it runs
    "--no-audit",
    "--no-fund",
    "--loglevel=error",
  ];
  const options = { cwd: directory, stdio: ["ignore", process.stderr, process.stderr] };
  const { status, error } = spawnSync("npm", args, options);
  if (error !== undefined) console.error(`setup: cannot run npm: ${error.message}`);
  return status === 0;
}
