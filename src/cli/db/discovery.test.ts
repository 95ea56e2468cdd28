import assert from "node:assert/strict";
import { test } from "node:test";
import { discover } from "./discovery.ts";

const RECORDS: Readonly<Record<string, readonly { readonly name: string; readonly port: number }[]>> = {
  "_etcd-client-ssl._tcp.example.com": [{ name: "db-1.example.com", port: 2379 }],
  "_etcd-client._tcp.example.com": [{ name: "db-2.example.com", port: 2380 }],
  "_etcd-client-blue._tcp.example.com": [{ name: "db-3.example.com", port: 2379 }],
};

async function resolve(name: string) {
  const found = RECORDS[name];
  if (found === undefined) throw new Error(`querySrv ENOTFOUND ${name}`);
  return found;
}

test("SRV discovery finds both TLS and plaintext members", async () => {
  const found = await discover({ discoverySrv: "example.com", insecureDiscovery: true }, resolve);
  const endpoints = ["https://db-1.example.com:2379", "http://db-2.example.com:2380"];
  assert.deepEqual(found, { endpoints, serverName: undefined });
});

test("secure SRV discovery returns only TLS members and verifies certificates against the domain", async () => {
  const found = await discover({ discoverySrv: "example.com", insecureDiscovery: false }, resolve);
  assert.deepEqual(found, { endpoints: ["https://db-1.example.com:2379"], serverName: "example.com" });
});

test("--discovery-srv-name selects one of a domain's clusters", async () => {
  const flags = { discoverySrv: "example.com", discoverySrvName: "blue", insecureDiscovery: true };
  assert.deepEqual((await discover(flags, resolve))?.endpoints, ["http://db-3.example.com:2379"]);
});

test("SRV discovery fails for a domain without records, and is skipped without a domain", async () => {
  const message =
    /^--discovery-srv example\.org: no member found: querySrv ENOTFOUND _etcd-client-ssl\._tcp\.example\.org$/;
  await assert.rejects(discover({ discoverySrv: "example.org", insecureDiscovery: false }, resolve), { message });
  assert.equal(await discover({ insecureDiscovery: true }, resolve), undefined);
});
