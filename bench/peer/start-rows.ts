// Measures the startup time of a CLI command and of a new member.
import { execFile } from "node:child_process";
import { cpSync } from "node:fs";
import path from "node:path";
import { promisify } from "node:util";
import { Cluster, type ClusterOptions } from "../../test/support/cluster/cluster.ts";
import { ROOT } from "../../test/support/repository.ts";
import { temporaryDirectory } from "../../test/support/temporary-directory.ts";

/** The number of runs. The fastest is reported, because the others were slowed down only by other processes. */
const COMMANDS = 10;

const run = promisify(execFile);

let packageRoot: string | undefined;

/** The time of `keelson get` or `etcdctl get`, in ms. */
export async function measureCommand({ product, members }: Cluster): Promise<number> {
  const program = product === "keelson" ? await packagedLauncher() : "etcdctl";
  const PATH = [path.dirname(process.execPath), process.env["PATH"]].join(path.delimiter);
  const env = {
    ...process.env,
    PATH,
    XDG_CACHE_HOME: packageRoot,
    ETCDCTL_API: "3",
    ETCDCTL_ENDPOINTS: members[0]?.clientUrl,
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
