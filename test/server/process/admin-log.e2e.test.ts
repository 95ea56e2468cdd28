// The log lines for administrative calls and failed logins, from a member process.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { eventually } from "../../support/eventually.ts";
import { ROOT } from "../../support/repository.ts";
import { Channel } from "../../support/wire/channel.ts";
import { postToGateway } from "../../support/wire/gateway.ts";
import { callRpc } from "../../support/wire/rpcs.ts";

const PASSWORD = "never-in-the-log";

/** The fields of the member's lines about calls, without those that differ between runs. */
function callLines({ log }: MemberProcess): readonly object[] {
  const lines = log.split("\n").filter((line) => /"msg":"(administrative call|login failed)/.test(line));
  return lines.map((line) => {
    const { level, ts: _ts, caller: _caller, msg: _msg, client, ...fields } = JSON.parse(line);
    assert.equal(level, "info", "an embedded member prints warnings by default");
    assert.match(client, /^127\.0\.0\.1:\d+$/);
    return fields;
  });
}

test("each administrative call logs one line, and reads, writes and a replay log none", async (t) => {
  const cluster = await Cluster.start({ product: "keelson", flags: ["--bcrypt-cost=4"] });
  t.after(() => cluster.stop());
  const member = cluster.member(0);
  const endpoints = [member.clientUrl];
  await using anonymous = new Client({ endpoints });
  await using root = new Client({ endpoints, credentials: { user: "root", password: PASSWORD } });
  const { header } = await anonymous.put("key", PASSWORD);
  await anonymous.get("key");
  await anonymous.auth.users();
  await anonymous.cluster.members();
  await anonymous.maintenance.hashKv();
  await postToGateway(member, "maintenance/alarm", { action: "GET" });
  await postToGateway(member, "auth/authenticate", { name: "root", password: "authentication is disabled" });

  await anonymous.compact(header.revision);
  await anonymous.maintenance.defragment();
  await postToGateway(member, "maintenance/snapshot", {});
  await postToGateway(member, "maintenance/alarm", { action: "DEACTIVATE", alarm: "NOSPACE", memberID: "255" });
  await assert.rejects(anonymous.cluster.remove(255n));
  await anonymous.auth.addRole("app");
  await anonymous.auth.grant("app", "read", "app/", { prefix: true });
  await anonymous.auth.addUser("root", PASSWORD);
  await anonymous.auth.changePassword("root", PASSWORD);
  await anonymous.auth.grantRole("root", "root");
  await anonymous.auth.enable();
  await assert.rejects(anonymous.auth.users());
  await root.auth.disable();
  await cluster.restart();
  await member.stop();

  const outcome = "ok";
  const permission = { key: "app/", rangeEnd: "app0", permType: "READ" };
  assert.deepEqual(callLines(member), [
    { action: "KV/Compact", target: { revision: `${header.revision}` }, outcome },
    { action: "Maintenance/Defragment", outcome },
    { action: "Maintenance/Snapshot", outcome },
    { action: "Maintenance/Alarm", target: { action: "DEACTIVATE", memberID: "ff", alarm: "NOSPACE" }, outcome },
    {
      action: "Cluster/MemberRemove",
      target: { ID: "ff" },
      outcome: "not-found",
      error: "etcdserver: member not found",
    },
    { action: "Auth/RoleAdd", target: { name: "app" }, outcome },
    { action: "Auth/RoleGrantPermission", target: { name: "app", perm: permission }, outcome },
    { action: "Auth/UserAdd", target: { name: "root", options: {} }, outcome },
    { action: "Auth/UserChangePassword", target: { name: "root" }, outcome },
    { action: "Auth/UserGrantRole", target: { user: "root", role: "root" }, outcome },
    { action: "Auth/AuthEnable", outcome },
    { action: "Auth/UserList", outcome: "invalid-argument", error: "etcdserver: user name is empty" },
    { action: "Auth/AuthDisable", user: "root", outcome },
  ]);
  assert.ok(!member.log.includes(PASSWORD));
  const { version } = JSON.parse(readFileSync(path.join(ROOT, "package.json"), "utf8"));
  for (const message of ["starting member", "restarting member"])
    assert.ok(member.log.includes(`"version":"${version}","msg":"${message}"`), message);
});

test("without users, a line names the certificate's user, even if the client has disconnected", async () => {
  await using cluster = await Cluster.start({ product: "keelson", size: 2, secure: true });
  const member = cluster.member(0);
  const channel = await Channel.connect(member.clientUrl);
  await eventually("a role is added", async () => (await callRpc(channel, "RoleAdd", { name: "app" })).ok);
  channel.close();

  // Without a quorum, this call outlasts its connection.
  await cluster.member(1).kill();
  const leaving = await Channel.connect(member.clientUrl);
  void callRpc(leaving, "RoleDelete", { role: "app" });
  await callRpc(leaving, "Status", {});
  leaving.close();
  await member.logs(/Auth\/RoleDelete/);
  const roleLines = member.log.split("\n").filter((line) => line.includes('"action":"Auth/Role'));
  assert.deepEqual(new Set(roleLines.map((line) => JSON.parse(line).user)), new Set(["root"]));
});

test("in the console format, a client's names can forge neither a line nor a field", async (t) => {
  const cluster = await Cluster.start({ product: "keelson", flags: ["--bcrypt-cost=4", "--log-format=console"] });
  t.after(() => cluster.stop());
  const member = cluster.member(0);
  const user = "ann outcome=ok\n\u001b[2J";
  await using admin = new Client({ endpoints: [member.clientUrl] });
  await using ann = new Client({ endpoints: [member.clientUrl], credentials: { user, password: PASSWORD } });
  for (const name of ["root", user]) await admin.auth.addUser(name, PASSWORD);
  for (const url of ["ann:hunter2@127.0.0.1:1", `ftp://ann:hunter2@127.0.0.1:1/${"long".repeat(300)}`])
    await postToGateway(member, "cluster/member/add", { peerURLs: [url] });
  await admin.auth.grantRole("root", "root");
  await admin.auth.enable();
  await assert.rejects(ann.auth.removeUser(user));
  await postToGateway(member, "auth/authenticate", { name: user, password: "wrong" });
  await member.stop();
  assert.match(member.log, /Cluster\/MemberAdd/);
  assert.doesNotMatch(member.log, /hunter2/);
  const quoted = JSON.stringify(user);
  for (const text of [
    `administrative call denied action=Auth/UserDelete target={"name":${quoted}} user=${quoted} outcome=permission-denied`,
    `login failed action=Auth/Authenticate target={"name":${quoted}} outcome=invalid-argument`,
  ])
    assert.ok(member.log.includes(text), `${text} is missing from:\n${member.log}`);
});
