// The pods' network and cluster DNS. The test's process is on that network too, and on no other.
//
// There is no kube-proxy: the name of a Service resolves to the ready addresses of its EndpointSlices, which the real
// controller maintains.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { NameServer } from "../../../support/name-server.ts";
import { RunningProgram } from "../../../support/run-program.ts";
import { findProgram } from "../../../support/system-programs.ts";
import { temporaryDirectory } from "../../../support/temporary-directory.ts";
import type { Image } from "../../image.ts";
import type { Api, ApiObject } from "../api.ts";

/** The address of this process, which also serves as the address of every node and of the DNS server. */
export const NODE_ADDRESS = "10.1.0.1";
export const RESOLV_CONF = "/etc/resolv.conf";
const ENTERED = "KEELSON_TEST_OWN_NETWORK";

interface EndpointSlice extends ApiObject {
  readonly endpoints?:
    | readonly {
        readonly addresses: readonly string[];
        readonly hostname?: string;
        readonly conditions: { readonly ready?: boolean };
      }[]
    | null;
}

/** The network namespace of a pod. Disposing of it removes the address. */
export interface Sandbox extends AsyncDisposable {
  readonly address: string;
  readonly namespace: string;
}

/**
 * Re-executes this test file in new network and mount namespaces, keeping the PID, and returns only in the re-executed
 * process. Call it before the first test and after building the image, because the build needs the host's network.
 */
export function enterOwnNetwork(image: Image): void {
  if (process.env[ENTERED] === String(process.pid)) return;
  const unshare = findProgram("unshare") ?? "unshare";
  const words = [unshare, "--net", "--mount", process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const tag = path.basename(path.dirname(image.root)); // the same image, even if the sources change meanwhile
  process.execve?.(unshare, words, { ...process.env, [ENTERED]: String(process.pid), KEELSON_IMAGE_TAG: tag });
  assert.fail("this Node.js has no process.execve");
}

export class PodNetwork implements Disposable {
  readonly #zone: Record<string, Uint8Array[]>;
  readonly #nameServer: NameServer;
  #sandboxes = 0;

  private constructor(zone: Record<string, Uint8Array[]>, nameServer: NameServer) {
    this.#zone = zone;
    this.#nameServer = nameServer;
  }

  static async create(): Promise<PodNetwork> {
    assert.equal(process.env[ENTERED], String(process.pid), "this changes the network: call enterOwnNetwork first");
    const file = path.join(temporaryDirectory(), "resolv.conf");
    writeFileSync(file, `nameserver ${NODE_ADDRESS}\n`, { mode: 0o644 });
    // A bridge without a fixed MAC address adopts a port's address, and changes it when that port is removed.
    const script = `
      ip link set lo up
      ip link add name pods address 02:00:00:00:00:01 up type bridge
      ip address add ${NODE_ADDRESS}/16 dev pods
      mount --bind "$0" ${RESOLV_CONF}`;
    execFileSync("sh", ["-ec", script, file]);
    const zone = {};
    return new PodNetwork(zone, await NameServer.listen(zone, { host: NODE_ADDRESS, port: 53 }));
  }

  /** Keeps the names of Services and their pods up to date. */
  serveNames(api: Api): void {
    const slices = api.mirror<EndpointSlice>("/apis/discovery.k8s.io/v1/endpointslices", () => {
      for (const query of Object.keys(this.#zone)) delete this.#zone[query];
      for (const slice of slices.values()) this.#addRecords(slice);
    });
  }

  /** Every pod gets an address that no pod had before. */
  async addSandbox(): Promise<Sandbox> {
    const number = ++this.#sandboxes;
    const address = `10.1.${1 + (number >> 7)}.${1 + (number & 127)}`;
    const script = `
      ip link set lo up
      ip link add name eth0 up type veth peer name pod${number} netns ${process.pid}
      ip address add ${address}/16 dev eth0
      nsenter --target ${process.pid} --net ip link set pod${number} master pods up
      echo set up
      exec cat`;
    const holder = new RunningProgram("unshare", ["--net", "sh", "-ec", script]);
    await holder.prints("set up");
    const dispose = (): Promise<void> => holder[Symbol.asyncDispose]();
    return { address, namespace: `/proc/${holder.pid}/ns/net`, [Symbol.asyncDispose]: dispose };
  }

  [Symbol.dispose](): void {
    this.#nameServer[Symbol.dispose]();
  }

  #addRecords({ metadata, endpoints }: EndpointSlice): void {
    const service = `${metadata.labels?.["kubernetes.io/service-name"]}.${metadata.namespace}.svc.cluster.local`;
    for (const { addresses, hostname, conditions } of endpoints ?? []) {
      if (conditions.ready !== true) continue;
      const records = addresses.map((address) => Uint8Array.from(address.split("."), Number));
      for (const name of hostname === undefined ? [service] : [service, `${hostname}.${service}`])
        this.#zone[`A ${name}`] = [...(this.#zone[`A ${name}`] ?? []), ...records];
    }
  }
}
