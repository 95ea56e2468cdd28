// Runs the code blocks of the operations guide verbatim, on simulated machines with the addresses that the pages use.
// Each test runs one section's blocks in order, and performs the steps that the prose between them describes. Every
// block must either be run or be skipped with a reason.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { skipWithoutNamespaces } from "../support/cluster/machines.ts";
import { skipWithout } from "../support/system-programs.ts";
import { assertRefusedByEtcd, newestOf, START_ETCD, useEtcdPaths, usePeerTls, Watcher } from "./manual/migration.ts";
import {
  assertCluster,
  type Host,
  loseDisk,
  pasteOnAll,
  pasteWithPackage,
  putData,
  replaceC,
  Site,
  startAll,
  withSecret,
} from "./manual/operator.ts";
import { type Block, Section } from "./manual/page.ts";
import { proceduresOf } from "./manual/procedures.ts";

const { procedure, alsoTested, testEverySectionIsCovered } = proceduresOf([
  "install",
  "operating",
  "security",
  "maintenance",
  "membership",
  "backup",
  "migration",
]);

const ID_OF_A = "4294cd242dee662a";
const WITH_ETCD = { skip: skipWithout("etcd", "etcdctl") };
const ADD_D = "keelson member add d --peer-urls http://10.0.0.4:2380";

// Run two tests at a time, because a new cluster rejects membership changes for its first five seconds.
describe("the manual", { skip: skipWithoutNamespaces(), concurrency: 2 }, () => {
  procedure(["install", "Run the image"], async (section) => {
    section.skipBlock(
      "docker build",
      "it needs an engine; test/deploy/image.deploy.test.ts builds the image and runs this member",
    );
  });

  procedure(["install", "Run three members with Compose"], async (section) => {
    section.skipBlock("docker compose", "it needs an engine; test/deploy/compose.deploy.test.ts runs the services");
  });

  procedure(["install", "Install the package"], async (section) => {
    section.skipBlock("npm run setup && npm pack", "test/package.e2e.test.ts packs the clone");
    section.skipBlock("npm install --prefix", "it needs npm's registry; test/package.e2e.test.ts installs the package");
  });

  procedure(
    ["install", "Run it as a service"],
    async (section, site) => {
      const a = await site.host("a");
      await pasteWithPackage(a, section.next());
      section.skipBlock("useradd", "the machines have one user, and don't run systemd");
      const complaints = await a.machine.run(`
        program=$(command -v keelson)
        mount -t tmpfs tmpfs /usr/local/bin
        mount -t tmpfs tmpfs /run
        ln -s "$program" /usr/local/bin/keelson
        systemd-analyze verify /etc/systemd/system/keelson.service`);
      assert.equal(complaints, "");
    },
    { skip: skipWithout("systemd-analyze") },
  );

  procedure(["install", "Mounted disks"], async (section) => {
    section.skipBlock("[Unit]", "test/deploy/unit.deploy.test.ts lets systemd load it");
  });

  procedure(["operating", "Check the settings"], async (section, site) => {
    const [host] = await site.configured();
    const block = section.next();
    // The machines have one user.
    await host.paste({ ...block, text: block.text.replace("runuser -u keelson -- /usr/local/bin/", "") });
  });

  procedure(["operating", "Start a cluster of three"], async (section, site) => {
    const hosts = await Promise.all([site.host("a"), site.host("b"), site.host("c")]);
    const settings = section.next();
    for (const host of hosts) await host.paste(settings);
    await pasteOnAll(hosts, withSecret(section.next()));
    await startAll(hosts, section.next().text);
    await hosts[1].paste(section.next());
    await putData(hosts[0]);
    await assertCluster(hosts);
    for (const { member } of hosts)
      assert.doesNotMatch(member.output, /listens only on|(a new|holds a) single-member cluster/);
  });

  // The users are added to the cluster with TLS, in the order of the page.
  alsoTested(["security", "Add users"]);
  alsoTested(["security", "After a disk is lost or stolen"]);
  procedure(["security", "Set up TLS"], async (section, site) => {
    const hosts = await site.configuredWithAuto();
    const client = await site.host("d");
    await client.paste(new Section("production", "Create the certificates").next());
    await client.machine.run("cp -r /etc/keelson/certs /etc/keelson/*.tar .");
    const { text } = new Section("production", "Configure and start the members").next();
    const tlsSettings = text.match(/^(client-cert-auth|peer-cert-allowed-cn|\S+-file): .*/gm) ?? [];
    assert.equal(tlsSettings.length, 10);
    for (const { name, machine } of hosts) {
      await machine.run(`
        NAME=${name}
        tar -xf '${client.machine.directory}/${name}.tar' -C /etc/keelson
        sed -i 's,http://,https://,g' /etc/keelson/member.yaml
        echo "${tlsSettings.join("\n")}" >>/etc/keelson/member.yaml`);
    }
    await startAll(hosts);
    await client.paste(section.next());

    const users = new Section("security", "Add users");
    await client.paste(withPassword(users.next()));
    await client.paste(users.next());
    users.assertFinished();
    const stolen = new Section("security", "After a disk is lost or stolen");
    assert.match(await client.paste(withPassword(stolen.next())), /Token key replaced/);
    stolen.assertFinished();
  });

  procedure(["security", "Recover a lost root password"], async (section, site) => {
    const hosts = await site.cluster();
    const [a, b] = hosts;
    await enableAuth(a, "root:lost");
    await recoverRootPassword(a, section);
    await startAll([a]);
    await assert.rejects(b.machine.run("keelson auth disable --user root:lost"), /invalid user ID or password/);
    await b.machine.run("keelson auth disable --user root:password");
    await assertCluster(hosts);
  });

  procedure(["backup", "Make a staging copy"], async (section, site) => {
    const [a] = await site.cluster();
    const d = await site.host("d");
    await a.machine.run("keelson del data/2");
    await enableAuth(a, "root --no-password"); // as in the production setup
    await a.stop();
    await a.machine.run("keelson snapshot save backup.db --data-dir /var/lib/keelson");
    a.copyTo([d], "backup.db");
    await d.paste(section.next());
    const serve = section.next().text;
    await startAll([d], serve);
    await assert.rejects(d.machine.run("keelson get data/1"), /user name is empty/);
    await recoverRootPassword(d, new Section("security", "Recover a lost root password"), (text) =>
      text.replace(/--config-file \S+/, "--data-dir staging").replace("user passwd root", "auth disable"),
    );
    await startAll([d], serve);
    assert.equal(await d.machine.run("keelson get data/2 --rev 3"), "data/2\ntwo\n");
  });

  // production.e2e.test.ts follows this section, after it has revoked a certificate.
  alsoTested(["membership", "Rebuild a lost machine"]);

  procedure(["membership", "Add a member"], async (section, site) => {
    const [a, b, c] = await site.cluster();
    const d = await site.host("d");
    await a.paste(section.next());
    await d.paste(section.next());
    await startAll([d]);
    await d.paste(section.next());
    await assertCluster([d, a, b, c]);
  });

  test("a member started without join flags logs warnings, and joins with the command from `member add`", async () => {
    await using site = new Site();
    const [a, b, c] = await site.cluster();
    const d = await site.host("d");
    const join = printedCommand(await a.paste({ language: "sh", text: ADD_D }));
    await startAll([d], "keelson serve --data-dir d.etcd --listen-peer-urls http://10.0.0.4:2380");
    assert.match(d.member.output, /starting a new single-member cluster/);
    await d.stop();
    await startAll([d], join);
    assert.match(d.member.output, /--initial-cluster is ignored/);
    await d.stop();
    await d.machine.run("rm -r d.etcd");
    await startAll([d], join);
    await assertCluster([d, a, b, c]);
  });

  procedure(["membership", "Remove a member"], async (section, site) => {
    const [a, b, c] = await site.cluster();
    await a.paste(section.next());
    await c.logs(section.next());
    assert.equal(await c.member.ended(), 0);
    await assertCluster([a, b]);
  });

  procedure(["membership", "Replace a member"], async (section, site) => {
    const [a, b, c] = await site.cluster();
    await replaceC(section, { a, c });
    await assertCluster([c, a, b]);
  });

  procedure(["membership", "Move a member to another address"], async (section, site) => {
    const [a, b, c] = await site.cluster();
    await b.stop();
    await a.paste(section.next());
    await restartAtNewAddress(b, section.next());
    await assertCluster([b, a, c]);
  });

  test("a member of a two-member cluster can move if its peer URL is updated before it stops", async () => {
    await using site = new Site();
    const [a, b] = await site.cluster();
    await a.paste(new Section("membership", "Remove a member").next());
    const section = new Section("membership", "Move a member to another address");
    await a.paste(section.next());
    await b.stop();
    await restartAtNewAddress(b, section.next());
    await assertCluster([b, a]);
  });

  procedure(["membership", "Transfer leadership"], async (section, site) => {
    const [a, , c] = await site.cluster();
    await a.machine.run(`keelson move-leader ${ID_OF_A} --endpoints 10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379`);
    await c.paste(section.next());
  });

  procedure(["backup", "Back up"], async (section, site) => {
    const [a] = await site.cluster();
    await a.paste(section.next());
    await a.machine.run("touch /etc/keelson/admin.env");
    await a.paste(new Section("production", "Schedule backups").next());
    // Copies of the first backup, dated to the years 1801 to 1968, bring the directory to its limit of 168 files.
    const listing = await a.machine.run(`
      cd /var/backups/keelson
      first=$(ls)
      for year in $(seq 1801 1968); do ln "$first" "$(echo "$first" | sed -E "s/[0-9]{4}/$year/")"; done
      rm "$first"
      run-parts --exit-on-error /etc/cron.hourly
      stat -c '%n %a' *`);
    assert.equal(listing.match(/\.db 600$/gm)?.length, 168);
    assert.match(listing, /^\D*1802/);
    assert.match(
      await a.machine.run("keelson snapshot restore /var/backups/keelson"),
      /: 2 keys, revision 1000000003\n$/,
    );
  });

  // production.e2e.test.ts follows this section, with TLS and authentication.
  alsoTested(["backup", "Recover deleted or overwritten keys"]);

  procedure(["backup", "Restore"], async (section, site) => {
    const hosts = await site.cluster();
    const [a, b, c] = hosts;
    await c.machine.run("echo 'initial-cluster-state: existing' >>/etc/keelson/member.yaml"); // as after a replacement
    const oldId = await assertCluster(hosts);
    await a.paste(new Section("backup", "Back up").next());
    await a.machine.run("keelson del --prefix data/");
    for (const host of hosts) await host.stop();
    a.copyTo([b, c], "backup.db");
    const restore = section.next();
    for (const host of hosts) await host.paste(restore);
    await startAll(hosts);
    assert.notEqual(await assertCluster(hosts), oldId);
  });

  test("a member that was not restored receives the data, given the restore's --initial-cluster flags", async () => {
    await using site = new Site();
    const [a, b, c] = await site.cluster();
    await a.machine.run("keelson snapshot save backup.db");
    a.copyTo([b], "backup.db");
    for (const host of [a, b, c]) await host.stop();
    const restore = new Section("backup", "Restore").next();
    for (const host of [a, b]) await host.paste(restore);
    await startAll([a, b]);
    await c.machine.run("rm -r /var/lib/keelson/member");
    const flags = restore.text.match(/--initial-cluster\S* \S+/g)?.join(" ");
    await startAll([c], `keelson serve --config-file /etc/keelson/member.yaml ${flags}`);
    await assertCluster([c, a, b]);
  });

  test("members restored without a settings file form a cluster with the commands that restore prints", async () => {
    await using site = new Site();
    const hosts = await site.cluster();
    const [a, b, c] = hosts;
    await a.machine.run("keelson snapshot save backup.db");
    a.copyTo([b, c], "backup.db");
    for (const host of hosts) await host.stop();
    const [, restore = "", serve = ""] =
      /^ {2}(keelson snapshot restore [\s\S]*?)^ {2}(keelson serve [\s\S]*?)\n\n/m.exec(
        await a.machine.run("keelson snapshot restore --help"),
      ) ?? [];
    const restoreOn = ({ name, address, machine }: Host): Promise<string> =>
      machine.run(
        restore.replace("--name a", `--name ${name}`).replace("urls http://10.0.0.1", `urls http://${address}`),
      );
    const [, ...outputs] = await Promise.all(hosts.map(restoreOn));
    await a
      .start("keelson serve --data-dir /var/lib/keelson-new")
      .prints("advertises http://10.0.0.1:2380, but listens only");
    await a.stop();
    const commands = [serve, ...outputs.map(printedCommand)];
    await Promise.all(hosts.map((host, at) => startAll([host], commands[at])));
    await assertCluster(hosts);
  });

  procedure(["backup", "Recover without a majority"], async (section, site) => {
    const [a, b, c] = await site.cluster();
    await Promise.all([b, c].map(({ member }) => member.stop("SIGKILL")));
    await a.stop();
    await a.paste(section.next());
    await a.paste(section.next());
    await startAll([a]);
    await a.logs(section.next());
    await a.paste(section.next());
    await assertCluster([a]);
    const replace = new Section("membership", "Replace a member");
    replace.skipBlock("$ keelson member remove", "the old members are gone");
    const prepare = replace.next();
    for (const host of [b, c]) {
      await a.paste({
        language: "sh",
        text: `keelson member add ${host.name} --peer-urls http://${host.address}:2380`,
      });
      await host.paste(prepare);
      await startAll([host]);
    }
    await assertCluster([a, b, c]);
  });

  test(
    "after a recovery from a lagging survivor, an etcd watcher is told to read its keys again",
    WITH_ETCD,
    async () => {
      await using site = new Site();
      const hosts = await site.cluster();
      const [a, b, c] = hosts;
      const watcher = new Watcher(await site.host("d"), hosts);
      await watcher.stopWhileWriting([a, b, c]);
      for (const { machine } of [b, c]) await machine.run("rm -r /var/lib/keelson/member/*");

      const recovery = new Section("backup", "Recover without a majority");
      await a.paste(recovery.next());
      a.copyTo([b, c], "survivor.db");
      const restore = new Section("backup", "Restore").next();
      await pasteOnAll(hosts, { ...restore, text: restore.text.replace("backup.db", "survivor.db") });
      await startAll(hosts);
      await assertCluster(hosts);
      await watcher.assertCompacted();
    },
  );

  test("in auto mode, empty members rejoin with unchanged settings after a restore and after quorum loss", async () => {
    await using site = new Site();
    const hosts = await site.configuredWithAuto();
    const [a, b, c] = hosts;
    await startAll(hosts);
    await putData(a);
    await a.paste(new Section("backup", "Back up").next());
    a.copyTo([b], "backup.db");
    for (const host of hosts) await host.stop();
    await pasteOnAll([a, b], new Section("backup", "Restore").next());
    await loseDisk(c);
    await startAll(hosts);
    await assertCluster(hosts);

    await Promise.all([b, c].map(loseDisk));
    await a.stop();
    const recovery = new Section("backup", "Recover without a majority");
    await a.paste(recovery.next());
    await a.paste(recovery.next());
    await startAll(hosts);
    await assertCluster(hosts);
  });

  alsoTested(["maintenance", "Defragmentation"]);
  procedure(["maintenance", "Compaction"], async (section, site) => {
    const hosts = await site.configured();
    const [a] = hosts;
    await pasteOnAll(hosts, section.next());
    await startAll(hosts, "keelson serve --config-file /etc/keelson/member.yaml --quota-backend-bytes 3000000");
    await putData(a);
    // Without compaction, these values would exceed the quota.
    await a.machine.run("for n in 1 2 3 4 5 6 7 8; do head -c 500000 /dev/zero | keelson put large; done");
    const defragmentation = new Section("maintenance", "Defragmentation");
    await a.paste(defragmentation.next());
    defragmentation.assertFinished();
    await assertCluster(hosts);
  });

  alsoTested(["migration", "Undo the migration"]);
  procedure(
    ["migration", "A single member"],
    async (section, site) => {
      const [a] = await site.configured();
      await a.machine.run("sed -i 's/,b=.*//' /etc/keelson/member.yaml");
      await useEtcdPaths([a]);
      await startAll([a], START_ETCD);
      await putData(a);
      const members = await a.machine.run("keelson member list");
      await a.member.stop("SIGTERM");
      await startAll([a], section.next().text);
      await a.logs(section.next());
      await assertCluster([a]);
      assert.equal(await a.machine.run("keelson member list"), members);
      await a.stop();
      await assertRefusedByEtcd(a);
      const undo = new Section("migration", "Undo the migration");
      await a.paste(undo.next());
      undo.assertFinished();
      await startAll([a], START_ETCD);
      await assertCluster([a]);
    },
    WITH_ETCD,
  );

  // A watcher must miss no event in either direction. In both migrations, one member lags and a lease is about to
  // expire. The members use TLS, because etcd's restore accepts peer URLs with the wrong scheme.
  alsoTested(["migration", "Back to etcd"]);
  procedure(
    ["migration", "Several members"],
    async (section, site) => {
      const hosts = await site.configured();
      const [a, b, c] = hosts;
      const d = await site.host("d");
      await useEtcdPaths(hosts);
      await usePeerTls(d, hosts);
      await startAll(hosts, START_ETCD);
      await putData(a);
      const watcher = new Watcher(d, hosts);

      await watcher.stopWhileWriting([c, a, b]);
      const source = await newestOf(hosts, section.next());
      assert.notEqual(source, c);
      await pasteOnAll(hosts, section.next());
      for (const { machine } of hosts)
        await source.machine.run(`cp -a /var/lib/etcd/member.etcd '${machine.directory}/newest.etcd'`);
      await pasteOnAll(hosts, section.nextWithTls());
      await assertRefusedByEtcd(a);
      await startAll(hosts, section.next().text);
      await watcher.assertComplete(c);
      await assertCluster(hosts);

      const back = new Section("migration", "Back to etcd");
      await watcher.stopWhileWriting([a, b, c]);
      const newest = await newestOf(hosts, back.next());
      assert.notEqual(newest, a);
      await newest.paste(back.next());
      newest.copyTo(
        hosts.filter((host) => host !== newest),
        "backup.db",
      );
      await pasteOnAll(hosts, back.nextWithTls());
      back.assertFinished();
      await startAll(hosts, START_ETCD);
      await watcher.assertComplete(a);
      await assertCluster(hosts);
    },
    WITH_ETCD,
  );

  procedure(
    ["migration", "From a running etcd"],
    async (section, site) => {
      const hosts = await site.configured();
      const [a, b, c] = hosts;
      await useEtcdPaths(hosts);
      await startAll(hosts, START_ETCD);
      await putData(a);
      await a.paste(section.next());
      a.copyTo([b, c], "backup.db");
      const watcher = new Watcher(await site.host("d"), hosts);
      await watcher.assertComplete(a);
      await Promise.all(hosts.map(({ member }) => member.stop("SIGKILL")));
      for (const { machine } of hosts) await machine.run("rm -r /var/lib/etcd/member");
      await pasteOnAll(hosts, section.next());
      await startAll(hosts, "keelson serve --config-file /etc/etcd/member.yaml");
      await assertCluster(hosts);
      await watcher.assertCompacted();
    },
    WITH_ETCD,
  );

  procedure(["migration", "On Kubernetes"], async (section) => {
    for (const beginning of ["kubectl get secret", "restore:"])
      section.skipBlock(beginning, "it needs Kubernetes; test/deploy/kubernetes/off-cluster.ts follows this section");
  });

  testEverySectionIsCovered();
});

/** Types root's password when the block's first command asks for it. */
function withPassword(block: Block): Block {
  return { ...block, text: `echo password | ${block.text}` };
}

async function enableAuth({ machine }: Host, root: string): Promise<void> {
  await machine.run(`keelson user add ${root} && keelson user grant-role root root && keelson auth enable`);
}

/** Sets root's password to "password", and leaves the member stopped. `adapt` edits the commands. */
async function recoverRootPassword(host: Host, section: Section, adapt = (text: string) => text): Promise<void> {
  await host.paste(section.next());
  await host.stop();
  await startAll([host], adapt(section.next().text));
  await host.paste(withPassword({ language: "sh", text: adapt(section.next().text) }));
  await host.stop();
}

async function restartAtNewAddress(host: Host, changeSettings: Block): Promise<void> {
  host.address = "10.0.0.9";
  await host.machine.run(`ip address flush dev eth0; ip address add ${host.address}/24 dev eth0`);
  await host.paste(changeSettings);
  await startAll([host]);
}

/** The `keelson serve` command at the end of an output. */
function printedCommand(output: string): string {
  return /^ {2}(keelson serve [\s\S]*)/m.exec(output)?.[1] ?? assert.fail(`no command in:\n${output}`);
}
