// TLS between members: a running cluster moves to it, and a new member joins over it.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import http from "node:http";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Client, IndeterminateError } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { freePorts } from "../../support/cluster/ports.ts";
import { TestAuthority } from "../../support/pki/openssl-authority.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { joiningMember } from "../joining-member.ts";

/**
 * Puts a key again and again until `stop`, which resolves when the number of puts is right. The member that handles a put may stop and leave its
 * outcome unknown; every other failure rejects `stop`.
 */
function keepWriting(cluster: Cluster): { stop(): Promise<void> } {
  let isStopped = false;
  const write = async (): Promise<void> => {
    await using client = new Client({ endpoints: cluster.members.map(({ clientUrl }) => clientUrl) });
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
  writing.catch(() => undefined); // `stop` tells
  return {
    stop() {
      isStopped = true;
      return writing;
    },
  };
}

/** Restarts one member after the other, with the flags that `change` makes of theirs. */
async function restartEach(cluster: Cluster, change: (flags: readonly string[]) => readonly string[]): Promise<void> {
  for (const member of cluster.members) {
    member.signal("SIGTERM");
    assert.equal(await member.ended(), 0);
    member.flags = change(member.flags);
    member.start();
    await member.ready();
  }
}

/** The status with which the peer port answers a question without TLS and without a proof; undefined: the connection fails. */
function askPlainly(peerUrl: string): Promise<number | undefined> {
  return new Promise((resolve) => {
    const request = http.get(`${peerUrl.replace("https", "http")}/members`, { agent: false }, (response) => {
      response.resume();
      resolve(response.statusCode);
    });
    request.on("error", () => resolve(undefined));
  });
}

async function eventually(attempt: () => Promise<unknown>): Promise<void> {
  for (const deadline = performance.now() + 60_000; ; await delay(100)) {
    try {
      return void (await attempt());
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
  }
}

function peerUrlOf({ flags }: MemberProcess): string {
  return flags[flags.indexOf("--listen-peer-urls") + 1] ?? "";
}

async function startCluster(t: TestContext, flags: readonly string[] = []): Promise<Cluster> {
  const cluster = await Cluster.start({ product: "keelson", size: 3, flags: ["--election-timeout=2000", ...flags] });
  t.after(() => cluster.stop());
  return cluster;
}

test("a running cluster moves to TLS and a secret without an outage, and a new member joins", async (t) => {
  const authority = new TestAuthority();
  // This certificate is for servers only, so members connect only if they call with the second one.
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
  await using client = new Client({ endpoints: cluster.members.map(({ clientUrl }) => clientUrl) });
  for (const { id, peerUrls } of await client.cluster.members()) {
    const secure = peerUrls.map((url) => url.replace("http:", "https:"));
    // The leader may just have changed; then nobody knows whether the update was made.
    await eventually(() => client.cluster.update(id, secure));
  }
  assert.equal(await askPlainly(peerUrlOf(cluster.member(0))), 200);
  await restartEach(cluster, (flags) => flags.filter((flag) => flag !== "--peer-allow-insecure"));
  for (const member of cluster.members) assert.equal(await askPlainly(peerUrlOf(member)), undefined);
  await writing.stop();

  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  const peerUrl = `https://127.0.0.1:${peerPort}`;
  await eventually(() => client.cluster.add([peerUrl])); // all members must have been healthy for five seconds
  const fourth = await joiningMember(client, { name: "m4", peerUrl, clientPort, directory: cluster.directory });
  t.after(() => fourth.kill());
  fourth.flags = [...fourth.flags, ...tlsFlags];
  fourth.start();
  await fourth.ready();
  assert.doesNotMatch(readFileSync(fourth.logFile, "utf8"), /PRIVATE KEY/);
});

test("members that share a secret start a cluster without TLS, and one without it can't join", async (t) => {
  const directory = temporaryDirectory();
  const file = path.join(directory, "secret");
  writeFileSync(file, `${randomBytes(32).toString("hex")}\n`);
  const cluster = await startCluster(t, [`--peer-secret-file=${file}`]);
  assert.equal(await askPlainly(peerUrlOf(cluster.member(0))), 401);
  await using client = new Client({ endpoints: cluster.members.map(({ clientUrl }) => clientUrl) });
  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  const peerUrl = `http://127.0.0.1:${peerPort}`;
  await eventually(() => client.cluster.add([peerUrl]));
  const fourth = await joiningMember(client, { name: "m4", peerUrl, clientPort, directory: cluster.directory });
  t.after(() => fourth.kill());
  fourth.start();
  assert.equal(await fourth.ended(), 2);
  assert.match(readFileSync(fourth.logFile, "utf8"), /cannot fetch cluster info from peer urls/);
  fourth.flags = [...fourth.flags, `--peer-secret-file=${file}`];
  fourth.start();
  await fourth.ready();
});
