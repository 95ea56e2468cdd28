// Runs a shell script in namespaces of its own: only loopback, private mounts, and no process that outlives the script.
import { type SpawnSyncReturns, spawnSync } from "node:child_process";

const UNSHARE = ["--map-root-user", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
const SCRIPT_MS_MAX = 120_000;

export function runInNamespaces(
  script: string,
  { args = [], cwd }: { readonly args?: readonly string[]; readonly cwd?: string } = {},
): SpawnSyncReturns<string> {
  const words = [...UNSHARE, "sh", "-c", `ip link set lo up || exit\n${script}`, "sh", ...args];
  return spawnSync("unshare", words, { cwd, encoding: "utf8", timeout: SCRIPT_MS_MAX, killSignal: "SIGKILL" });
}

/** The `skip` option of a test that needs namespaces. */
export const withoutNamespaces = runInNamespaces("").status !== 0 && "needs Linux's user namespaces, and ip";
