// TLS between members: a running cluster moves to it, and a new member joins over it.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import http from "node:http";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { Client, IndeterminateError } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { TestAuthority } from "../../support/pki/openssl-authority.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

/**
 * Puts a key repeatedly until `stop` is called, which then verifies the key's version. A put may have an unknown
 * outcome if its member stops. Any other failure makes `stop` reject.
 */
function keepWriting(cluster: Cluster): { stop(): Promise<void> } {
  let isStopped = false;
  const write = async (): Promise<void> => {
    await using client = new Client({ endpoints: cluster.clientUrls });
    let [written, unknown] = [0, 0];
    while (!isStopped) {
      try {
        await client.put("written", "x");
        written++;
      } catch (error) {
        if (!(error instanceof IndeterminateError)) throw error;
        unknown++;
      }
    }
    const { version = 0 } = (await client.getKey("written")) ?? {};
    assert.ok(written > 0 && version >= written && version <= written + unknown, `${version}, ${written}, ${unknown}`);
  };
  const writing = write();
  writing.catch(() => undefined); // `stop` reports the error
  return {
    stop() {
      isStopped = true;
      return writing;
    },
  };
}

/** Performs a rolling restart, and applies `change` to each member's flags. */
async function restartEach(cluster: Cluster, change: (flags: readonly string[]) => readonly string[]): Promise<void> {
  for (const member of cluster.members) {
    assert.equal(await member.stop(), 0);
    member.flags = change(member.flags);
    member.start();
    await member.ready();
  }
}

/**
 * Returns the peer port's HTTP status for an unauthenticated plaintext request, or undefined if the connection fails.
 */
function askPlainly(peerUrl: string): Promise<number | undefined> {
  return new Promise((resolve) => {
    const request = http.get(`${peerUrl.replace("https", "http")}/members`, { agent: false }, (response) => {
      response.resume();
      resolve(response.statusCode);
    });
    request.on("error", () => resolve(undefined));
  });
}

async function startCluster(t: TestContext, flags: readonly string[] = []): Promise<Cluster> {
  const cluster = await Cluster.start({ product: "keelson", size: 3, flags: ["--election-timeout=2000", ...flags] });
  t.after(() => cluster.stop());
  return cluster;
}

test("a running cluster moves to TLS and a secret without an outage, and a new member joins", async (t) => {
  const authority = new TestAuthority();
  // This is a server-only certificate, so members can connect only by using the separate client certificate.
  const { certFile, keyFile } = authority.issue("member", { san: "IP:127.0.0.1\nextendedKeyUsage=serverAuth" });
  const caller = authority.issue("caller");
  const tlsFlags = [
    ...[`--peer-client-cert-file=${caller.certFile}`, `--peer-client-key-file=${caller.keyFile}`],
    `--peer-cert-file=${certFile}`,
    `--peer-key-file=${keyFile}`,
    `--peer-trusted-ca-file=${authority.caFile}`,
    `--peer-secret-file=${authority.file("secret")}`,
  ];
  writeFileSync(authority.file("secret"), randomBytes(32).toString("hex"));
  const cluster = await startCluster(t);
  const writing = keepWriting(cluster);

  const listens = (flags: readonly string[]): readonly string[] =>
    flags.map((flag, at) => (flags[at - 1] === "--listen-peer-urls" ? flag.replace("http:", "https:") : flag));
  await restartEach(cluster, (flags) => [...listens(flags), ...tlsFlags, "--peer-allow-insecure"]);
  await using client = new Client({ endpoints: cluster.clientUrls });
  for (const { id, peerUrls } of await client.cluster.members()) {
    const secure = peerUrls.map((url) => url.replace("http:", "https:"));
    // The outcome is unknown if the leader has just changed.
    await eventually("the peer URL is updated", () => client.cluster.update(id, secure));
  }
  assert.equal(await askPlainly(cluster.member(0).peerUrl), 200);
  await restartEach(cluster, (flags) => flags.filter((flag) => flag !== "--peer-allow-insecure"));
  for (const member of cluster.members) assert.equal(await askPlainly(member.peerUrl), undefined);
  await writing.stop();

  const fourth = await cluster.createJoiner("m4");
  for (const name of ["listen-peer-urls", "initial-advertise-peer-urls", "initial-cluster"])
    fourth.addFlags(`--${name}=${fourth.flag(name).replaceAll("http:", "https:")}`);
  fourth.addFlags(...tlsFlags);
  await eventually("the cluster has been healthy for 5 s, and adds a member", () =>
    client.cluster.add([fourth.peerUrl]),
  );
  fourth.start();
  await fourth.ready();
  assert.doesNotMatch(fourth.log, /PRIVATE KEY/);
});

test("members that share a secret start a cluster without TLS, and one without it can't join", async (t) => {
  const directory = temporaryDirectory();
  const file = path.join(directory, "secret");
  writeFileSync(file, `${randomBytes(32).toString("hex")}\n`);
  const cluster = await startCluster(t, [`--peer-secret-file=${file}`]);
  assert.equal(await askPlainly(cluster.member(0).peerUrl), 401);
  await using client = new Client({ endpoints: cluster.clientUrls });
  const fourth = await cluster.createJoiner("m4");
  await eventually("a member is added", () => client.cluster.add([fourth.peerUrl]));
  fourth.start();
  assert.equal(await fourth.ended(), 2);
  assert.match(fourth.log, /cannot fetch cluster info from peer urls/);
  fourth.addFlags(`--peer-secret-file=${file}`);
  fourth.start();
  await fourth.ready();
});
