// Installs the package and deploy/keelson.service in the guest with the manual's commands, and tests the unit under
// systemd. The guest is the member `a` of the manual's cluster of three. The members `b` and `c` run on the host.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { Section } from "../docs/manual/page.ts";
import { MemberProcess } from "../support/cluster/member-process.ts";
import { GUEST_PROGRAMS, type Guest, prepareGuest, withGuest } from "./guest.ts";
import { commandsOf, type Part, packedPackage, shell, step, until } from "./part.ts";

const SECRET = "0123456789abcdef".repeat(4);
const ETCDCTL = "etcdctl --dial-timeout=1m --command-timeout=1m";

export const systemd: Part = {
  programs: GUEST_PROGRAMS,
  prepare,
  test: () => withGuest({ diagnostics: "journalctl --unit=keelson --lines=30" }, test),
};

/** The guest cannot reach npm's registry, so a trial installation on the host fills a cache for it. */
async function prepare(): Promise<void> {
  await prepareGuest();
  const script = `
    cp "$PACKAGE" files/
    npm install --prefix trial --cache files/npm-cache "$PACKAGE"
    printf 'offline=true\\ncache=/root/npm-cache\\nregistry=%s\\n' "$(npm config get registry)" >files/npmrc
    cp "$NODE" files/node
    cp -r "$(dirname "$(realpath "$(command -v npm)")")/.." files/npm --dereference`;
  await shell(script, { env: { PACKAGE: await packedPackage(), NODE: process.execPath } });
}

async function test(guest: Guest): Promise<void> {
  const property = (name: string): Promise<string> => guest.run(`systemctl show keelson --value --property=${name}`);
  const becomesActive = () => until("the unit is active", async () => (await property("ActiveState")) === "active");
  const readLocally = (): Promise<string> => guest.run(`${ETCDCTL} get greeting --consistency=s --print-value-only`);

  await step("the manual's steps install the package and the unit", () => install(guest));

  const peers = [peer("b", "10.0.0.2"), peer("c", "10.0.0.3")];
  await step("the unit reports readiness only when the cluster has a leader", async () => {
    await until("the member responds", () => guest.run("busybox wget -q -O - http://127.0.0.1:2379/livez"));
    assert.equal(await property("ActiveState"), "activating");
    await shell("ip address add 10.0.0.3/24 dev tap0");
    for (const member of peers) member.start();
    await becomesActive();
    await guest.run(`${ETCDCTL} put greeting hello`);
  });

  await step("the member can write only to its three directories", async () => {
    await guest.run("install --directory --owner=keelson /srv/other && runuser -u keelson touch /srv/other/file");
    const inUnit = `nsenter --mount --target=${await property("MainPID")} runuser -u keelson`;
    await guest.run(`${inUnit} touch /var/{lib,log,cache}/keelson/file`);
    await assert.rejects(guest.run(`${inUnit} touch /srv/other/file`), /Read-only file system/);
  });

  await step("the member obeys MemoryMax: it rejects 160M, and serves with 256M", async () => {
    const restartWith = (limit: string): Promise<string> =>
      guest.run(`systemctl set-property keelson MemoryMax=${limit} && systemctl restart --no-block keelson`);
    await restartWith("160M");
    await until("the member rejects the limit", () => guest.run("journalctl -u keelson | grep 'from 160 to at least'"));
    await restartWith("256M");
    await becomesActive();
    assert.equal(await guest.run("cat /sys/fs/cgroup/system.slice/keelson.service/memory.max"), String(256 * 2 ** 20));
    assert.equal(await readLocally(), "hello");
  });

  await step("after SIGKILL, systemd restarts the member, which has its data", async () => {
    for (const member of peers) await member.kill(); // the data must not come from a peer
    const pid = await property("MainPID");
    await guest.run(`kill -KILL ${pid}`);
    await until("a new process runs", async () => ![pid, "0"].includes(await property("MainPID")));
    assert.equal(await until("the member serves a read", readLocally), "hello");
    for (const member of peers) member.start();
    await becomesActive();
  });

  await step("the member stops with status 0", async () => {
    await guest.run("systemctl stop keelson");
    assert.equal(await property("ExecMainCode"), "1", "a signal killed the member"); // 1 is CLD_EXITED
    assert.equal(await property("ExecMainStatus"), "0");
    assert.equal(await property("Result"), "success");
  });
  for (const member of peers) await member.kill();
}

/** Runs the manual's blocks, and performs the steps that the text between them describes. */
async function install(guest: Guest): Promise<void> {
  await guest.run("cp node /usr/local/bin && ln -s /mnt/npm/bin/npm-cli.js /usr/local/bin/npm");
  await guest.run("cp npmrc /root/.npmrc && cp -r npm-cache /root");
  const installation = new Section("install", "Install the package");
  installation.skipBlock("npm run setup && npm pack", "it has run on the host");
  await guest.run(installation.next().text);

  const service = new Section("install", "Run it as a service");
  const cluster = new Section("operating", "Start a cluster of three");
  await guest.run(service.next().text);
  await guest.run(cluster.next().text);
  await guest.run(`SECRET=${SECRET}\n${cluster.next().text}`);
  const [addUser, ...start] = commandsOf(service.next());
  await guest.run([addUser, "chown keelson /etc/keelson/secret", ...start].join("\n"));
  for (const section of [installation, service]) section.assertFinished();
}

/** A member on the host, with the cluster settings of the manual. */
function peer(name: string, address: string): MemberProcess {
  const [clientUrl, peerUrl] = [`http://${address}:2379`, `http://${address}:2380`];
  writeFileSync("secret", SECRET, { mode: 0o600 });
  const flags = [
    ...[`--name=${name}`, `--listen-client-urls=${clientUrl}`, `--advertise-client-urls=${clientUrl}`],
    ...[`--listen-peer-urls=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
    "--initial-cluster=a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380",
    ...["--initial-cluster-token=prod-1", "--initial-cluster-state=auto", "--peer-secret-file=secret"],
  ];
  return new MemberProcess({ product: "keelson", name, clientUrl, flags, logFile: `${name}.log` });
}
