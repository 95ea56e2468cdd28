// --initial-cluster-state=auto with real processes. The simulator's system "join" covers the races; these tests cover
// files, ports and guards.
import assert from "node:assert/strict";
import { existsSync, readdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { clientOf, createAuto, idsIn, read, wipe } from "../../support/cluster/auto-cluster.ts";
import { eventually } from "../../support/eventually.ts";

describe("--initial-cluster-state=auto", { concurrency: 2 }, () => {
  test("a cluster bootstraps once all initial members run, and replaces a wiped member with auth enabled", async () => {
    await using cluster = await createAuto({});
    const [m1, m2, m3] = [cluster.member(0), cluster.member(1), cluster.member(2)];
    for (const member of [m1, m2]) member.start();
    await m1.logs(/no response from peers that may have data/);
    await eventually("m1 waits only for m3", async () =>
      assert.match(
        await (await fetch(`${m1.clientUrl}/readyz?verbose`)).text(),
        /no cluster yet, and is waiting for m3/,
      ),
    );
    assert.equal(existsSync(path.join(m1.dataDir, "member/identity.json")), false);
    m3.start();
    await Promise.all(cluster.members.map((member) => member.ready()));

    await using anonymous = clientOf(m1);
    const before = await idsIn(anonymous);
    await anonymous.put("a", "1");
    await anonymous.auth.addUser("root", { password: "pw" });
    await anonymous.auth.addRole("root");
    await anonymous.auth.grantRole("root", "root");
    await anonymous.auth.enable();
    const root = { credentials: { user: "root", password: "pw" } };

    await wipe(m3);
    await cluster.startMembers([m3]);
    assert.equal(await read(m3, "a", root), "1");
    await using client = clientOf(m3, root);
    const after = await idsIn(client);
    assert.deepEqual({ ...after, m3: before["m3"] }, before);
    assert.notEqual(after["m3"], before["m3"]);
    assert.deepEqual(
      readdirSync(path.join(m3.dataDir, "member")).filter((name) => name.includes("drawn")),
      [],
    );
  });

  test("with peer TLS, one member grows to three, and members removed online or offline rejoin", async () => {
    await using cluster = await createAuto({ secure: true });
    const [m1, m2, m3] = [cluster.member(0), cluster.member(1), cluster.member(2)];
    m1.addFlags(`--initial-cluster=m1=${m1.peerUrl}`);
    const walDir = path.join(cluster.directory, "wal");
    m3.addFlags(`--wal-dir=${walDir}`);
    await cluster.startMembers([m1]);
    await using client = clientOf(m1);
    await client.put("a", "1");
    await cluster.startMembers([m2, m3]);
    const before = await idsIn(client);

    await m3.stop();
    await eventually("m3 is removed", () => client.cluster.remove(before["m3"] ?? 0n));
    await cluster.startMembers([m3]);
    assert.match(m3.log, /removed while it was offline/);
    const aside = path.join(m3.dataDir, `member.removed-${before["m3"]?.toString(16)}`);
    assert.deepEqual(readdirSync(aside).sort(), ["identity.json", "store", "wal"]);
    assert.notDeepEqual(readdirSync(path.join(aside, "wal")), []);

    await eventually("m2 is removed", () => client.cluster.remove(before["m2"] ?? 0n));
    assert.equal(await m2.ended(), 0);
    await cluster.startMembers([m2]);
    const after = await idsIn(client);
    assert.deepEqual(
      ["m1", "m2", "m3"].map((name) => after[name] === before[name]),
      [true, false, false],
    );
    for (const member of [m2, m3]) assert.equal(await read(member, "a"), "1");
  });

  test("a member that was added with member add takes the assigned ID and learner role", async () => {
    await using cluster = await createAuto({ size: 2, seeds: 1 });
    const [m1, m2] = [cluster.member(0), cluster.member(1)];
    await cluster.startMembers([m1]);
    await using client = clientOf(m1);
    const { member } = await client.cluster.add([m2.peerUrl], { isLearner: true });
    m2.start();
    const listed = async () =>
      (await client.cluster.members()).find(({ clientUrls }) => clientUrls[0] === m2.clientUrl);
    const { id, isLearner } = await eventually("m2 has started", async () => (await listed()) ?? false);
    assert.deepEqual({ id, isLearner }, { id: member.id, isLearner: true });
  });

  test("the only initial member rejoins after losing its disk, instead of bootstrapping a second cluster", async () => {
    await using cluster = await createAuto({ seeds: 1 });
    const [m1, m2, m3] = [cluster.member(0), cluster.member(1), cluster.member(2)];
    await cluster.startMembers();
    await using client = clientOf(m2);
    await client.put("a", "1");
    await wipe(m1);
    await cluster.startMembers([m1]);
    assert.equal(await read(m1, "a"), "1");

    // Without a quorum nothing happens, and the log says what to do.
    await Promise.all([wipe(m1), m3.kill()]);
    m1.start();
    await m1.logs(/Recover without a majority/);
    await cluster.startMembers([m3]);
    await m1.ready();
    assert.equal(await read(m1, "a"), "1");
  });

  test("joining requires the peer secret, even with --peer-allow-insecure", async () => {
    await using cluster = await createAuto({ size: 2, seeds: 1, flags: ["--peer-allow-insecure"] });
    const [m1, m2] = [cluster.member(0), cluster.member(1)];
    await cluster.startMembers([m1]);
    const body = JSON.stringify({ peerUrls: [m2.peerUrl] });
    for (const route of ["/join", "/announce"])
      assert.equal((await fetch(m1.peerUrl + route, { method: "POST", body })).status, 403);
    const otherSecret = path.join(cluster.directory, "other");
    writeFileSync(otherSecret, "o".repeat(32));
    m2.addFlags(`--peer-secret-file=${otherSecret}`);
    m2.start();
    await m2.logs(/request rejected: joining needs the secret/);
    await using client = clientOf(m1);
    assert.deepEqual(Object.keys(await idsIn(client)), ["m1"]);

    await Promise.all([m1.stop(), m2.stop()]);
    m1.addFlags("--initial-cluster-state=new");
    await cluster.startMembers([m1]);
    assert.equal((await fetch(`${m1.peerUrl}/join`, { method: "POST", body })).status, 404);
    m2.addFlags(`--peer-secret-file=${m1.flag("peer-secret-file")}`);
    m2.start();
    await m2.logs(/the leader does not run with --initial-cluster-state=auto/);
  });
});
