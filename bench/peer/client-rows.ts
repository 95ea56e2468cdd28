// Compares Keelson's typed client with the clients of other products, each against its own server. Measures the
// throughput of one Node process and its CPU cost per call.
import { execFile } from "node:child_process";
import path from "node:path";
import { promisify } from "node:util";
import type { Cluster } from "../../test/support/cluster/cluster.ts";
import { ROOT } from "../../test/support/repository.ts";
import { certificatesFor } from "../../test/support/wire/certificates.ts";

/** `cpu` is the client process's CPU time per call, in µs. */
export interface ClientMeasured {
  readonly perSecond: number;
  readonly cpu: number;
}

/** A client library, and the servers that it calls. */
export interface Target {
  readonly library: "keelson" | "etcd3" | "nats";
  readonly endpoints: readonly string[];
}

const run = promisify(execFile);
const PROGRAM = path.join(import.meta.dirname, "client-program.ts");

/** Lists the leader's endpoint first, so that the number of network hops per call does not depend on chance. */
export async function targetOf(cluster: Cluster): Promise<Target> {
  const { product, clientUrls } = cluster;
  const leader = await cluster.leader();
  const endpoints = [...clientUrls.slice(leader), ...clientUrls.slice(0, leader)];
  return { library: product === "keelson" ? "keelson" : "etcd3", endpoints };
}

export async function measureClient(
  { library, endpoints }: Target,
  { method, seconds }: { readonly method: "put" | "get"; readonly seconds: number },
): Promise<ClientMeasured> {
  const certificates = JSON.stringify(certificatesFor(endpoints[0] ?? ""));
  const words = [PROGRAM, library, method, `${seconds}`, certificates, ...endpoints];
  const { stdout } = await run(process.execPath, words);
  return JSON.parse(stdout) as ClientMeasured;
}

/** The time to import a client, in ms. */
export async function measureImport({ product }: Cluster): Promise<number> {
  const script = `
    const begin = performance.now();
    await import(${JSON.stringify(product === "keelson" ? "keelson" : "etcd3")});
    console.log(performance.now() - begin);`;
  const { stdout } = await run(process.execPath, ["--input-type=module", "-e", script], { cwd: ROOT });
  return Number(stdout);
}
