// Follows docs/operate/production.md from top to bottom, and then checks that deleted keys can be recovered, and that
// the cluster survives a lost machine and can be restored.
import assert from "node:assert/strict";
import { test } from "node:test";
import { skipWithoutNamespaces } from "../support/cluster/machines.ts";
import { skipWithout } from "../support/system-programs.ts";
import { type Host, loseDisk, pasteOnAll, pasteWithPackage, Site, startAll } from "./manual/operator.ts";
import { Section, sectionsOf } from "./manual/page.ts";

const skip = skipWithoutNamespaces() || skipWithout("promtool", "curl");

test("production.md works as written", { skip }, async () => {
  await using site = new Site();
  const hosts = await Promise.all([site.host("a"), site.host("b"), site.host("c")]);
  const admin = await site.host("d");
  await followPage(admin, hosts);
  await recoverDeletedKeys(admin);

  const [a] = hosts;
  await admin.machine.run("cd /etc/keelson && keelson cert revoke certs/app.crt");
  await loseDisk(a);
  // The backup job must skip the failed member. The other two may have to elect a leader first.
  await assertGreeting(admin, hosts.slice(1));
  await admin.machine.run(`
    rm /var/backups/keelson/*
    run-parts --exit-on-error /etc/cron.hourly
    cp /var/backups/keelson/*.db backup.db`);
  await rebuildMachine(admin, a);
  await assertGreeting(admin, [a]);
  await assertAppIsRevoked(admin, a);

  for (const host of hosts) await host.stop();
  admin.copyTo(hosts, "backup.db");
  await pasteOnAll(hosts, new Section("backup", "Restore").nextWithTls());
  await startAll(hosts);
  await assertGreeting(admin, hosts);
});

/** Runs the page's blocks in order, and fails if a block is left over. */
async function followPage(admin: Host, hosts: readonly Host[]): Promise<void> {
  const sections = new Map<string, Section>();
  const open = (heading: string): Section => {
    const section = new Section("production", heading);
    sections.set(heading, section);
    return section;
  };

  await admin.paste(open("Create the certificates").next());
  for (const { name, machine } of hosts) await admin.machine.run(`cp /etc/keelson/${name}.tar '${machine.directory}'`);

  const members = open("Configure and start the members");
  await pasteOnAll(hosts, members.next());
  members.skipBlock("useradd", "the machines have one user and no systemd, so the test runs the unit's command");
  await startAll(hosts);

  for (const section of [open("Check the cluster"), open("Enable authentication")]) {
    await admin.paste(section.next());
    await admin.paste(section.next());
  }
  await admin.paste(open("Schedule backups").next());
  assert.equal(await admin.machine.run("stat -c %a /var/backups/keelson/*"), "600\n");
  await setUpAlerts(admin, open("Set up alerts"));

  assert.deepEqual([...sections.keys()], [...sectionsOf("production").keys()]);
  for (const section of sections.values()) section.assertFinished();
}

/** Follows the procedure in backup.md. One of the two deleted keys has been written again. */
async function recoverDeletedKeys(admin: Host): Promise<void> {
  const run = (text: string) => admin.paste({ language: "sh", text });
  const original = '{"key":"config/host","value":"db1"}\n{"key":"config/port","value":"old"}\n';
  await run(`echo '${original}' | keelson import - && keelson del config/ --prefix && keelson put config/port new`);

  const section = new Section("backup", "Recover deleted or overwritten keys");
  await admin.paste(section.next());
  const deletion = Number(/(\d+) +delete/.exec(await admin.paste(section.next()))?.[1]);
  for (const { text } of [section.next(), section.next()]) {
    await run(text.replace("5309", `${deletion - 1}`));
    assert.equal(await run("cat old.jsonl"), original);
  }
  await admin.paste(section.next());
  section.assertFinished();
  assert.equal(await run("keelson get config/ --prefix --print-value-only"), "db1\nnew\n");
}

/** Follows the procedure in membership.md. The archives from the setup still exist, as they do on older installations. */
async function rebuildMachine(admin: Host, host: Host): Promise<void> {
  await host.machine.run("rm -r /etc/keelson");
  const section = new Section("membership", "Rebuild a lost machine");
  await admin.paste(section.next());
  section.assertFinished();
  await admin.machine.run(`cp /etc/keelson/${host.name}.tar '${host.machine.directory}'`);
  await host.paste(new Section("production", "Configure and start the members").next());
  await startAll([host]);
}

/** Uses curl, because the CLI would retry the connection until its timeout. */
async function assertAppIsRevoked(admin: Host, { address, member }: Host): Promise<void> {
  const connectAs = (user: string): Promise<string> =>
    admin.machine.run(`
      cd /etc/keelson/certs
      curl -sf --cacert ca.crt --cert ${user}.crt --key ${user}.key https://${address}:2379/version`);
  await connectAs("root");
  await assert.rejects(connectAs("app"), "the member accepts a revoked certificate");
  await member.prints("was revoked");
}

async function setUpAlerts(admin: Host, section: Section): Promise<void> {
  await pasteWithPackage(admin, section.next());
  const configuration = section.next().text;
  await admin.machine.run(`cat >/etc/prometheus/prometheus.yml <<'EOF'\n${configuration}EOF`);
  assert.match(await admin.paste(section.next()), /SUCCESS: [1-9]\d* rules found/);
  const targets = configuration.match(/10\.0\.0\.\d:\d+/g) ?? [];
  assert.equal(new Set(targets).size, 3);
  for (const target of targets)
    assert.match(await admin.machine.run(`curl -sf http://${target}/metrics`), /^keelson_certificate_expiry/m);
}

/** Checks that each member returns the key that the page writes. */
async function assertGreeting(admin: Host, hosts: readonly Host[]): Promise<void> {
  for (const { address } of hosts) {
    const text = `keelson get app/greeting --endpoints https://${address}:2379`;
    assert.equal(await admin.paste({ language: "sh", text }), "app/greeting\nhello\n");
  }
}
