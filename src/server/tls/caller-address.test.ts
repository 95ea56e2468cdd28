import assert from "node:assert/strict";
import { isIP } from "node:net";
import { test } from "node:test";
import { callerProblem, type Resolver } from "./caller-address.ts";

const RESOLVER: Resolver = {
  namesOf: (address) => Promise.resolve(address === "10.0.0.7" ? ["pod-7", "pod-7.Members.example."] : []),
  addressesOf: (name) => {
    if (name === "silent") return new Promise(() => undefined);
    return name === "db-1" ? Promise.resolve(["10.0.0.1", "fd00::1"]) : Promise.reject(new Error("no such host"));
  },
};

async function isAccepted(all: readonly string[], address: string): Promise<boolean> {
  const hosts = { names: all.filter((host) => !isIP(host)), addresses: all.filter(isIP) };
  return (await callerProblem(hosts, address, RESOLVER)) === undefined;
}

test("a peer's source address must be in its certificate, or match a host name in the certificate", async () => {
  assert.ok(await isAccepted(["10.0.0.1", "x"], "10.0.0.1"));
  assert.ok(await isAccepted(["10.0.0.1"], "::ffff:10.0.0.1"), "on an IPv6 socket");
  assert.ok(await isAccepted(["fe80::1"], "FE80:0::1%eth0"));
  assert.ok(await isAccepted(["db-1"], "10.0.0.1"), "the name resolves to the address");
  assert.ok(await isAccepted(["*.members.example"], "10.0.0.7"), "any name of the address counts");
  assert.ok(await isAccepted(["silent", "unknown", "db-1"], "10.0.0.1"), "other lookups hang or fail");
  assert.ok(await isAccepted([], "10.0.0.9"), "a certificate without names");
  assert.ok(!(await isAccepted(["10.0.0.1"], "10.0.0.2")));
  assert.ok(!(await isAccepted(["db-1"], "10.0.0.2")));
  assert.ok(!(await isAccepted(["*.example"], "10.0.0.2")));
});
