// The rows that compare the typed client with npm's `etcd3`, each on its own product: the throughput of one Node program, and its cost per call.
import { execFile } from "node:child_process";
import path from "node:path";
import { promisify } from "node:util";
import type { Cluster } from "../../test/support/cluster/cluster.ts";
import { ROOT } from "../../test/support/repository.ts";
import { certificatesFor } from "../../test/support/wire/certificates.ts";

/** The program's CPU time per call, in µs. */
export interface ClientMeasured {
  readonly perSecond: number;
  readonly cpu: number;
}

export const CLIENT_ROWS = [
  { name: "one Node program: put, 100 in flight", method: "put" },
  { name: "one Node program: get, 100 in flight", method: "get" },
] as const;

const run = promisify(execFile);
const PROGRAM = path.join(import.meta.dirname, "client-program.ts");

export async function measureClient(
  { product, members }: Cluster,
  { method, seconds }: { readonly method: "put" | "get"; readonly seconds: number },
): Promise<ClientMeasured> {
  const library = product === "keelson" ? "keelson" : "etcd3";
  const endpoints = members.map(({ clientUrl }) => clientUrl);
  const certificates = JSON.stringify(certificatesFor(endpoints[0] ?? ""));
  const words = [PROGRAM, library, method, `${seconds}`, certificates, ...endpoints];
  const { stdout } = await run(process.execPath, words);
  return JSON.parse(stdout) as ClientMeasured;
}

/** Builds the package, whose bundle `measureImport` loads. */
export async function buildLibrary(): Promise<void> {
  await run("npm", ["run", "build"], { cwd: ROOT });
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
