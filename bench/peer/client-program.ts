// A program that keeps 100 calls in flight through a typed client, and prints their rate and CPU cost.
// Usage: node client-program.ts keelson|etcd3 put|get SECONDS CERTIFICATES ENDPOINT... (CERTIFICATES is JSON, {} without TLS)
import { Etcd3 } from "etcd3";
import { Client } from "../../src/index.ts";
import type { CallerCertificates } from "../../test/support/wire/certificates.ts";

const IN_FLIGHT = 100;
const KEYS = 10_000;
const VALUE = "v".repeat(256);
const WARM_UP_MS = 1000;

interface Calls {
  readonly put: (key: string) => Promise<unknown>;
  readonly get: (key: string) => Promise<unknown>;
  readonly close: () => void;
}

/** A put and a get of one key, in each library. */
const LIBRARIES: Readonly<Record<string, (endpoints: readonly string[], certificates?: CallerCertificates) => Calls>> =
  {
    keelson: (endpoints, tls) => {
      const client = new Client({ endpoints, ...(tls && { tls }) });
      return { put: (key) => client.put(key, VALUE), get: (key) => client.getKey(key), close: () => client.close() };
    },
    etcd3: (endpoints, certificates) => {
      const credentials = certificates && {
        rootCertificate: Buffer.from(certificates.ca),
        certChain: Buffer.from(certificates.cert),
        privateKey: Buffer.from(certificates.key),
      };
      const client = new Etcd3({ hosts: [...endpoints], ...(credentials && { credentials }) });
      return {
        put: (key) => client.put(key).value(VALUE).exec(),
        get: (key) => client.get(key).string(),
        close: () => client.close(),
      };
    },
  };

const [library = "", method = "", seconds = "", certificates = "{}", ...endpoints] = process.argv.slice(2);
const calls = LIBRARIES[library]?.(endpoints, certificates === "{}" ? undefined : JSON.parse(certificates));
if (calls === undefined || (method !== "put" && method !== "get")) throw new Error("see the first line of this file");

let made = 0;
let until = performance.now() + WARM_UP_MS;
await Promise.all(Array.from({ length: IN_FLIGHT }, repeat));
const cpu = process.cpuUsage();
const begin = performance.now();
made = 0;
until = begin + 1000 * Number(seconds);
await Promise.all(Array.from({ length: IN_FLIGHT }, repeat));
const { user, system } = process.cpuUsage(cpu);
console.log(JSON.stringify({ perSecond: (1000 * made) / (performance.now() - begin), cpu: (user + system) / made }));
calls.close();

async function repeat(): Promise<void> {
  while (calls !== undefined && performance.now() < until)
    await calls[method === "put" ? "put" : "get"](`bench/${made++ % KEYS}`);
}
