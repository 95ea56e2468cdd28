// etcd and Keelson with the same TLS flags accept and reject the same clients.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import tls from "node:tls";
import { Cluster } from "../../support/cluster/cluster.ts";
import { PRODUCTS, type Product } from "../../support/cluster/member-process.ts";
import { freePorts } from "../../support/cluster/ports.ts";
import { TestAuthority } from "../../support/pki/openssl-authority.ts";
import { skipWithout } from "../../support/system-programs.ts";

/** The HTTP/2 connection preface with an empty SETTINGS frame. A server responds with its own SETTINGS. */
const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0", "latin1");

/** Returns whether the port serves a client with these TLS options. */
function isServed(port: number, options: tls.ConnectionOptions): Promise<boolean> {
  const socket = tls.connect({ host: "127.0.0.1", port, ALPNProtocols: ["h2"], ...options }, () =>
    socket.write(PREFACE),
  );
  return new Promise((resolve) => {
    socket.on("data", () => {
      resolve(true);
      socket.destroy();
    });
    socket.on("error", () => undefined);
    socket.on("close", () => resolve(false));
  });
}

/** Starts one member that serves clients over TLS, and returns its port. */
async function start(t: TestContext, product: Product, flags: readonly string[]): Promise<number> {
  const cluster = await Cluster.create({ product, flags: [...flags, "--logger=zap"] });
  t.after(() => cluster.stop());
  const member = cluster.member(0);
  const [port = 0] = await freePorts(1);
  member.addFlags("--listen-client-urls", `${member.clientUrl},https://127.0.0.1:${port}`);
  member.start();
  await member.ready();
  return port;
}

test("etcd and Keelson accept the same clients when given the same TLS flags", {
  skip: skipWithout("etcd"),
}, async (t) => {
  const [authority, other] = [new TestAuthority(), new TestAuthority("another CA")];
  const { ca } = authority;
  const { certFile, keyFile } = authority.issue("member");
  const [good, revoked, foreign] = [authority.issue("good"), authority.issue("revoked"), other.issue("foreign")];
  const named = authority.issue("named", { san: "DNS:app.example" });
  const pair = ["--cert-file", certFile, "--key-file", keyFile];
  const trusting = [...pair, "--trusted-ca-file", authority.caFile];
  const settings: Readonly<Record<string, readonly string[]>> = {
    "encryption only": pair,
    "a CA without --client-cert-auth": trusting,
    "revocation list": [...trusting, "--client-cert-auth", "--client-crl-file", authority.revoke(revoked)],
    "allowed host name": [...trusting, "--client-cert-auth", "--client-cert-allowed-hostname", "app.example"],
    "cipher suites": [...pair, "--cipher-suites", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"],
  };
  const clients: Readonly<Record<string, tls.ConnectionOptions>> = {
    "without a certificate": { ca },
    "with a good one": { ca, cert: good.cert, key: good.key },
    "with a revoked one": { ca, cert: revoked.cert, key: revoked.key },
    "with one of another CA": { ca, cert: foreign.cert, key: foreign.key },
    "with a named one": { ca, cert: named.cert, key: named.key },
    "with another cipher suite": { ca, maxVersion: "TLSv1.2", ciphers: "ECDHE-ECDSA-AES256-GCM-SHA384" },
    "with TLS 1.1": { ca, minVersion: "TLSv1", maxVersion: "TLSv1.1", ciphers: "DEFAULT@SECLEVEL=0" },
  };
  for (const [setting, flags] of Object.entries(settings)) {
    const served = new Map<Product, Record<string, boolean>>();
    for (const product of PRODUCTS) {
      const port = await start(t, product, flags);
      const answers = Object.entries(clients).map(
        async ([name, client]) => [name, await isServed(port, client)] as const,
      );
      served.set(product, Object.fromEntries(await Promise.all(answers)));
    }
    assert.deepEqual(served.get("keelson"), served.get("etcd"), setting);
    assert.ok(Object.values(served.get("etcd") ?? {}).includes(true), `${setting}: at least one is served`);
  }
});
