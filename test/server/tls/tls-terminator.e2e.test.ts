// Members that listen on http:// and advertise https://, because a proxy in front of each port terminates TLS.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import net from "node:net";
import { type TestContext, test } from "node:test";
import tls from "node:tls";
import { Client } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { TestAuthority, type TestCertificate } from "../../support/pki/openssl-authority.ts";

/** Starts a proxy in front of `url`, and returns its https:// URL. */
async function terminate(t: TestContext, url: string, { cert, key }: TestCertificate): Promise<string> {
  const proxy = tls.createServer({ cert, key, ALPNProtocols: ["h2", "http/1.1"] }, (socket) => {
    const onward = net.connect(Number(new URL(url).port), "127.0.0.1");
    socket.pipe(onward).pipe(socket);
    socket.on("error", () => undefined).on("close", () => onward.destroy());
    onward.on("error", () => undefined).on("close", () => socket.destroy());
  });
  t.after(() => proxy.close());
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const address = proxy.address();
  assert.ok(address !== null && typeof address === "object");
  return `https://127.0.0.1:${address.port}`;
}

test("clients and peers reach members through proxies that terminate TLS", async (t) => {
  const authority = new TestAuthority();
  const certificate = authority.issue("proxy");
  writeFileSync(authority.file("secret"), randomBytes(32).toString("hex"));
  const flags = [`--peer-trusted-ca-file=${authority.caFile}`, `--peer-secret-file=${authority.file("secret")}`];
  const cluster = await Cluster.create({ product: "keelson", size: 2, flags });
  t.after(() => cluster.stop());
  const fronts = await Promise.all(
    cluster.members.map(async (member) => ({
      member,
      client: await terminate(t, member.clientUrl, certificate),
      peer: await terminate(t, member.peerUrl, certificate),
    })),
  );
  const all = fronts.map(({ member, peer }) => `${member.name}=${peer}`).join(",");
  for (const { member, client, peer } of fronts) {
    const advertised = [`--advertise-client-urls=${client}`, `--initial-advertise-peer-urls=${peer}`];
    member.addFlags(...advertised, `--initial-cluster=${all}`);
    member.start();
  }
  await Promise.all(cluster.members.map((member) => member.ready()));

  for (const [at, front] of fronts.entries()) {
    await using client = new Client({ endpoints: [front.client], tls: { ca: authority.ca } });
    await client.put("key", "value");
    assert.equal((await client.getKey("key"))?.version, at + 1);
    const own = (await client.cluster.members()).find(({ name }) => name === front.member.name);
    assert.deepEqual([own?.clientUrls, own?.peerUrls], [[front.client], [front.peer]]);
  }
});
