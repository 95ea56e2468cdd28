// Measures the startup time of a CLI command and of a new member.
import { execFile } from "node:child_process";
import { cpSync } from "node:fs";
import path from "node:path";
import { promisify } from "node:util";
import { DEFAULT_PEER_URL } from "../../src/server/config/flags.ts";
import { Cluster, type ClusterOptions } from "../../test/support/cluster/cluster.ts";
import { ROOT } from "../../test/support/repository.ts";
import { temporaryDirectory } from "../../test/support/temporary-directory.ts";

/** The number of runs. The fastest is reported, because the others were slowed down only by other processes. */
const COMMANDS = 10;

/** No peer can reach a member that advertises the default URL, so Keelson need not wait to hear from one. */
export const DEFAULT_PEER_URL_FLAGS = [
  ...["--initial-advertise-peer-urls", DEFAULT_PEER_URL],
  ...["--initial-cluster", `m1=${DEFAULT_PEER_URL}`],
];

const run = promisify(execFile);

let packageRoot: string | undefined;

/** The time of `keelson get` or `etcdctl get`, in ms. */
export async function measureCommand(cluster: Cluster): Promise<number> {
  const { product, clientUrl, etcdDirectory = "" } = cluster.member(0);
  const program = product === "keelson" ? await packagedLauncher() : path.join(etcdDirectory, "etcdctl");
  const PATH = [path.dirname(process.execPath), process.env["PATH"]].join(path.delimiter);
  const env = {
    ...process.env,
    PATH,
    XDG_CACHE_HOME: packageRoot,
    ETCDCTL_API: "3",
    ETCDCTL_ENDPOINTS: clientUrl,
  };
  const times: number[] = [];
  for (let count = 0; count < COMMANDS; count++) {
    const begin = performance.now();
    await run(program, ["get", "greeting"], { env });
    times.push(performance.now() - begin);
  }
  return Math.min(...times);
}

/** Builds the launcher as it is packaged. The launcher in a clone would first scan the sources for changes. */
async function packagedLauncher(): Promise<string> {
  if (packageRoot === undefined) {
    packageRoot = temporaryDirectory();
    for (const name of ["bin", "package.json"])
      cpSync(path.join(ROOT, name), path.join(packageRoot, name), { recursive: true });
    await run(process.execPath, ["scripts/bundle/main.mjs", "--into", packageRoot], { cwd: ROOT });
  }
  return path.join(packageRoot, "bin", "keelson");
}

/** Returns the seconds from starting a single empty member to its first linearizable read. */
export async function measureStart(options: ClusterOptions): Promise<number> {
  await using cluster = await Cluster.create(options);
  const member = cluster.member(0);
  const begin = performance.now();
  member.start();
  await member.ready();
  return (performance.now() - begin) / 1000;
}
