// A program that keeps 100 calls in flight through a typed client, and prints their rate and CPU cost.
// Usage: node client-program.ts keelson|etcd3|nats put|get SECONDS CERTIFICATES ENDPOINT... (CERTIFICATES is JSON, {}
// without TLS)
import type { CallerCertificates } from "../../test/support/wire/certificates.ts";
import { during, repeat } from "../repeat.ts";

const IN_FLIGHT = 100;
const KEYS = 10_000;
const VALUE = "v".repeat(256);
const WARM_UP_SECONDS_MAX = 1;

interface Calls {
  readonly put: (key: string) => Promise<unknown>;
  /** Resolves with null or undefined if the key is missing. */
  readonly get: (key: string) => Promise<unknown>;
  readonly close: () => unknown;
}

/** A put and a get of one key, in each library. */
const LIBRARIES: Readonly<Record<string, (endpoints: string[], certificates?: CallerCertificates) => Promise<Calls>>> =
  {
    async keelson(endpoints, tls) {
      const { Client } = await import("../../src/index.ts");
      const client = new Client({ endpoints, ...(tls?.ca && { tls }) });
      return { put: (key) => client.put(key, VALUE), get: (key) => client.getKey(key), close: () => client.close() };
    },
    async etcd3(hosts, certificates) {
      const { Etcd3 } = await import("etcd3");
      const credentials = certificates && {
        rootCertificate: Buffer.from(certificates.ca),
        certChain: Buffer.from(certificates.cert),
        privateKey: Buffer.from(certificates.key),
      };
      const client = new Etcd3({ hosts, ...(credentials && { credentials }) });
      return {
        put: (key) => client.put(key).value(VALUE).exec(),
        get: (key) => client.get(key).string(),
        close: () => client.close(),
      };
    },
    async nats(servers) {
      const [{ connect }, { Kvm }] = await Promise.all([import("@nats-io/transport-node"), import("@nats-io/kv")]);
      // Without the option, every request captures a stack trace.
      const connection = await connect({ servers, noAsyncTraces: true });
      // Direct gets are the faster kind, and the default of `create`, but not of `open`.
      const bucket = await new Kvm(connection).open("bench", { allow_direct: true });
      return { put: (key) => bucket.put(key, VALUE), get: (key) => bucket.get(key), close: () => connection.close() };
    },
  };

const [library = "", method = "", seconds = "", certificates = "{}", ...endpoints] = process.argv.slice(2);
const calls = await LIBRARIES[library]?.(endpoints, certificates === "{}" ? undefined : JSON.parse(certificates));
if (calls === undefined || (method !== "put" && method !== "get")) throw new Error("unknown library or method");

// Keys are put in order, so the last one shows whether an earlier round has put them all.
if (method === "get" && !(await calls.get(numberedKey(KEYS - 1)))) await callEach(calls.put, (made) => made < KEYS);
await callEach(calls[method], during(Math.min(Number(seconds), WARM_UP_SECONDS_MAX)));
const cpu = process.cpuUsage();
const begin = performance.now();
const total = await callEach(calls[method], during(Number(seconds)));
const { user, system } = process.cpuUsage(cpu);
console.log(JSON.stringify({ perSecond: (1000 * total) / (performance.now() - begin), cpu: (user + system) / total }));
await calls.close();

/** Returns the number of calls. A get that finds nothing would be cheaper, so it is an error. */
function callEach(call: (key: string) => Promise<unknown>, shouldContinue: (made: number) => boolean): Promise<number> {
  return repeat(IN_FLIGHT, shouldContinue, async (number) => {
    if (!(await call(numberedKey(number)))) throw new Error("a call had no result");
  });
}

function numberedKey(number: number): string {
  return `bench/${number % KEYS}`;
}
