// A deployment deletes the release directory in which a member was started.
import assert from "node:assert/strict";
import { existsSync, mkdirSync, rmdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { createAuthority, issueCertificate } from "../../../src/server/certificates/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

test("after its working directory is deleted, a member starts threads and uses its relative paths", async (t) => {
  const parent = path.join(temporaryDirectory(), "too-deep-for-a-socket".repeat(6));
  const release = path.join(parent, "release");
  mkdirSync(release, { recursive: true });
  const authority = await createAuthority({ days: 100 });
  const renewCertificate = async (): Promise<void> => {
    const { cert, key } = await issueCertificate(authority, { name: "a", hosts: ["127.0.0.1"], days: 90 });
    writeFileSync(path.join(parent, "cert"), cert);
    writeFileSync(path.join(parent, "key"), key, { mode: 0o600 });
  };
  await renewCertificate();
  const member = (await Cluster.create({ product: "keelson" })).member(0);
  t.after(() => member.kill());
  member.prefix = ["sh", "-c", 'cd "$0" && exec "$@"', release];
  member.addFlags("--data-dir=../data", "--cert-file=../cert", "--key-file=../key", "--log-level=info");
  member.addFlags(`--listen-client-urls=${member.clientUrl},unixs://../socket`);
  member.start();
  await member.ready();
  assert.ok(existsSync(path.join(parent, "socket")));

  rmdirSync(release);
  await renewCertificate();
  const client = new Client({ endpoints: [member.clientUrl], dialTimeoutMs: 60_000, requestTimeoutMs: 60_000 });
  t.after(() => client.close());
  await client.maintenance.defragment();
  assert.ok(existsSync(path.join(parent, "data/member/store/store-1/2.sqlite")));
  const body = JSON.stringify({ name: "user", password: "hashed on a thread" });
  const response = await fetch(`${member.clientUrl}/v3/auth/user/add`, { method: "POST", body });
  assert.equal(response.status, 200, await response.text());
  await member.logs("reloaded changed files");
  assert.equal(await member.stop(), 0);
  assert.equal(existsSync(path.join(parent, "socket")), false);
});
