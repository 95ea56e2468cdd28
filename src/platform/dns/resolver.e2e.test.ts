import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { NameServer, nameRecord, type Zone } from "../../../test/support/name-server.ts";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { HostResolver } from "./resolver.ts";

const ipv4 = (last: number): Uint8Array => Uint8Array.of(127, 0, 0, last);
const IPV6_LOOPBACK = new Uint8Array(16).fill(1, 15);

async function resolverFor(t: TestContext, zones: readonly Zone[], files: Readonly<Record<string, string>> = {}) {
  const directory = temporaryDirectory();
  const write = (name: string, text: string): void => writeFileSync(path.join(directory, name), text);
  for (const [name, text] of Object.entries({ "resolv.conf": "search .", ...files })) write(name, text);
  const servers = await Promise.all(zones.map((zone) => NameServer.listen(zone)));
  t.after(() => {
    for (const server of servers) server[Symbol.dispose]();
  });
  const resolver = new HostResolver({ directory, servers: servers.map(({ address }) => address) });
  return { resolver, write, servers };
}

test("the hosts file takes precedence in both directions, and is read again when it changes", async (t) => {
  const hosts = "0:0::1 db\n127.0.0.5\tDB.test. db # other\n# 127.0.0.6 db\nnonsense db\n";
  const { resolver, write } = await resolverFor(t, [{ "A db": [ipv4(9)] }], { hosts });
  assert.deepEqual(await resolver.addressesOf("Db"), ["127.0.0.5", "0:0::1"]);
  assert.deepEqual(await resolver.addressesOf("db.test."), ["127.0.0.5"]);
  assert.deepEqual(await resolver.namesOf("127.0.0.5"), ["db.test", "db"]);
  assert.deepEqual(await resolver.namesOf("::1"), ["db"]);
  await assert.rejects(resolver.addressesOf("other"), { message: "cannot resolve other: no such host (ENOTFOUND)" });
  write("hosts", "");
  assert.deepEqual(await resolver.addressesOf("db"), ["127.0.0.9"]);
  assert.deepEqual(await resolver.addressesOf("localhost"), ["127.0.0.1", "::1"]);
  assert.deepEqual(await resolver.addressesOf("127.1"), ["127.0.0.1"]);
});

test("the resolver tries search domains in order, skipping those that lack the name or fail", async (t) => {
  const zone: Zone = {
    "A m_1.b.test": "servfail",
    "A m_1.c.test": [ipv4(3), ipv4(4)],
    "AAAA m_1.c.test": [IPV6_LOOPBACK],
    "A m_1": [ipv4(9)],
    "AAAA six.a.test": [IPV6_LOOPBACK],
    "A broken.b.test": "servfail",
    "AAAA broken-six.b.test": "servfail",
    "PTR 3.0.0.127.in-addr.arpa": [nameRecord("one.test"), nameRecord("two.test")],
  };
  const { resolver } = await resolverFor(t, [zone], { "resolv.conf": "search a.test b.test c.test" });
  assert.deepEqual(await resolver.addressesOf("m_1"), ["127.0.0.3", "127.0.0.4", "::1"]);
  assert.deepEqual(await resolver.addressesOf("six"), ["::1"]);
  for (const name of ["broken", "broken-six"]) await assert.rejects(resolver.addressesOf(name), { code: "EAI_AGAIN" });
  assert.deepEqual((await resolver.namesOf("127.0.0.3")).toSorted(), ["one.test", "two.test"]);
});

test("unanswered DNS lookups do not block other lookups, and can be aborted", async (t) => {
  const zone: Zone = { "A lost.test": "silent", "AAAA lost.test": "silent", "A good.test": [ipv4(2)] };
  const { resolver, servers } = await resolverFor(t, [zone]);
  const controllers = Array.from({ length: 20 }, () => new AbortController());
  const pending = Promise.allSettled(controllers.map(({ signal }) => resolver.addressesOf("lost.test", signal)));
  await Promise.all(servers.map((server) => once(server, "query")));
  assert.deepEqual(await resolver.addressesOf("good.test"), ["127.0.0.2"]);
  for (const controller of controllers) controller.abort("given up");
  for (const outcome of await pending) assert.deepEqual(outcome, { status: "rejected", reason: "given up" });
});

test("a name resolves if the first name server is unresponsive and the second ignores IPv6 queries", async (t) => {
  const silent: Zone = { "A m.test": "silent", "AAAA m.test": "silent" };
  const { resolver } = await resolverFor(t, [silent, { ...silent, "A m.test": [ipv4(2)] }]);
  assert.deepEqual(await resolver.addressesOf("m.test"), ["127.0.0.2"]);
});

test("the resolver accepts a slow name server's response after the query was retried", async (t) => {
  const { resolver, servers } = await resolverFor(t, [{ "A m.test": [ipv4(2)] }]);
  const firstResponses = new Map<string, () => void>();
  for (const server of servers) {
    server.pace = (query, send) => {
      firstResponses.get(query)?.();
      firstResponses.set(query, firstResponses.has(query) ? () => undefined : send);
    };
  }
  assert.deepEqual(await resolver.addressesOf("m.test"), ["127.0.0.2"]);
});

test("the resolver waits longer for IPv4 addresses than for IPv6 addresses, which may be unroutable", async (t) => {
  const zone: Zone = { "A m.test": [ipv4(2)], "AAAA m.test": [IPV6_LOOPBACK], "A other.test": [ipv4(3)] };
  const { resolver, servers } = await resolverFor(t, [zone]);
  const held: (() => void)[] = [];
  for (const server of servers) server.pace = (query, send) => void (query === "A m.test" ? held.push(send) : send());
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const lookup = resolver.addressesOf("m.test");
  await resolver.addressesOf("other.test"); // by now the response for IPv6 has arrived
  t.mock.timers.tick(400);
  for (const send of held) send();
  assert.deepEqual(await lookup, ["127.0.0.2", "::1"]);
});

test("the resolver uses the C library on a system without resolver configuration files", async () => {
  assert.equal((await new HostResolver({ directory: undefined }).addressesOf("localhost"))[0], "127.0.0.1");
});
