// Tests auth tokens on real members: key rotation, --auth-token-ttl, and unusable JWT keys.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Client } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { runKeelson } from "../../support/run-program.ts";
import { postToGateway } from "../../support/wire/gateway.ts";

const INVALID = /invalid auth token/;

/** A cluster with authentication on, a client of root, and another token of root. */
async function withRoot(t: TestContext, { size, flags = [] }: { size: number; flags?: readonly string[] }) {
  const cluster = await Cluster.start({ product: "keelson", size, flags: ["--bcrypt-cost=4", ...flags] });
  const endpoints = cluster.clientUrls;
  const client = new Client({ endpoints, credentials: { user: "root", password: "1" } });
  t.after(() => client.close());
  t.after(() => cluster.stop());
  await postToGateway(cluster.member(0), "auth/user/add", { name: "root", password: "1" });
  await client.auth.grantRole("root", "root");
  await client.auth.enable();
  const { token } = JSON.parse(
    await postToGateway(cluster.member(0), "auth/authenticate", { name: "root", password: "1" }),
  );
  return { cluster, client, token };
}

test("`auth rotate-token-key` durably invalidates tokens on all members, and clients reauthenticate", async (t) => {
  const { cluster, client, token } = await withRoot(t, { size: 3 });
  const { header } = await client.put("k", "before");
  const events = client.watch("k", { startRevision: header.revision })[Symbol.asyncIterator]();
  await events.next();
  const requireVoid = async (): Promise<void> => {
    for (const member of cluster.members)
      for (const call of ["kv/put", "kv/range"])
        assert.match(await postToGateway(member, call, { key: "aw==" }, { authorization: token }), INVALID);
  };
  const rotated = await runKeelson(["auth", "rotate-token-key", "--endpoints", cluster.endpoints, "--user", "root:1"]);
  assert.deepEqual([rotated.status, rotated.stderr], [0, ""]);
  await requireVoid();
  await client.auth.rotateTokenKey();
  await client.put("k", "after");
  assert.equal((await events.next()).done, false);
  await events.return?.();
  await cluster.restart();
  await requireVoid();
});

test("with --auth-token-ttl, an idle token expires for the API and the web UI, and the client reauthenticates", async (t) => {
  const { cluster, client, token } = await withRoot(t, { size: 1, flags: ["--auth-token-ttl=2"] });
  await client.put("k", "before");
  await delay(2100); // polling with the token would extend its lifetime
  const page = await fetch(`${cluster.member(0).clientUrl}/ui/figures`, { headers: { authorization: token } });
  assert.match(await page.text(), INVALID);
  assert.match(await postToGateway(cluster.member(0), "kv/range", { key: "aw==" }, { authorization: token }), INVALID);
  await client.put("k", "after");
});

test("two of three members expire tokens and rotate their key, in a new cluster and in a restored one", async () => {
  const flags = ["--bcrypt-cost=4", "--auth-token-ttl=2"];
  const credentials = { user: "root", password: "1" };
  const assertAllFeatures = async (member: MemberProcess): Promise<void> => {
    const { token } = JSON.parse(await postToGateway(member, "auth/authenticate", { name: "root", password: "1" }));
    const readWithToken = () => postToGateway(member, "kv/range", { key: "aw==" }, { authorization: token });
    assert.doesNotMatch(await readWithToken(), INVALID);
    await delay(2100);
    assert.match(await readWithToken(), INVALID);
    await using client = new Client({ endpoints: member.clientUrl, credentials });
    await client.auth.rotateTokenKey();
  };
  await using original = await Cluster.create({ product: "keelson", size: 3, flags });
  await original.startMembers(original.members.slice(0, 2));
  await using client = new Client({ endpoints: original.member(0).clientUrl, credentials });
  await postToGateway(original.member(0), "auth/user/add", { name: "root", password: "1" });
  await client.auth.grantRole("root", "root");
  await client.auth.enable();
  await assertAllFeatures(original.member(0));

  const backup = path.join(original.directory, "backup.db");
  await runKeelson(["snapshot", "save", backup, "--endpoints", original.member(0).clientUrl, "--user", "root:1"]);
  await using restored = await Cluster.create({ product: "keelson", size: 3, flags });
  const quorum = restored.members.slice(0, 2);
  for (const member of quorum)
    assert.equal((await runKeelson(["snapshot", "restore", backup, ...member.flags])).status, 0);
  await restored.startMembers(quorum);
  await assertAllFeatures(restored.member(0));
});

test("a member doesn't start with a key that can't sign its JWTs", async () => {
  await using cluster = await Cluster.create({ product: "keelson" });
  const key = path.join(cluster.directory, "empty");
  writeFileSync(key, "");
  const flag = `--auth-token=jwt,sign-method=HS256,priv-key=${key}`;
  const { status, stderr } = await runKeelson(["serve", ...cluster.member(0).flags, flag]);
  assert.equal(status, 2);
  assert.match(stderr, /--auth-token: sign-method=HS256 needs a secret that is not empty/);
});
