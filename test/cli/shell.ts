// A single-member cluster for tests that use the CLI as a shell script does.
import { after } from "node:test";
import { Client } from "../../src/client/index.ts";
import { Cluster } from "../support/cluster/cluster.ts";
import type { Product } from "../support/cluster/member-process.ts";
import { eventually } from "../support/eventually.ts";
import { KEELSON } from "../support/repository.ts";
import { type ProgramOptions, RunningProgram, runKeelson } from "../support/run-program.ts";

/** Starts a cluster, which stops after the current test or file. Commands run in the cluster's directory. */
export async function startShell(product: Product = "keelson") {
  const cluster = await Cluster.start({ product });
  const endpoint = new URL(cluster.endpoints).host;
  const client = new Client({ endpoints: [endpoint] });
  after(async () => {
    client.close();
    await cluster.stop();
  });
  const defaults = { cwd: cluster.directory, env: { ETCDCTL_ENDPOINTS: endpoint } };
  const queueLength = async (name: string) => (await client.get(`${name}/`, { prefix: true })).kvs.length;
  return {
    client,
    endpoint,
    directory: cluster.directory,
    queueLength,
    queued: (name: string, length: number) =>
      eventually(`${name} has ${length} contenders`, async () => (await queueLength(name)) === length),
    run: (words: readonly string[], input = "") => runKeelson(words, { ...defaults, input }),
    start: (
      words: readonly string[],
      { program = KEELSON, env }: Pick<ProgramOptions, "env"> & { program?: string } = {},
    ) => new RunningProgram(program, words, { ...defaults, env: { ...defaults.env, ...env } }),
  };
}
