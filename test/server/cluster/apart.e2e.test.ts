// Tests with real processes that copied volumes, address changes and --force-new-cluster never mix two clusters. The
// simulator's "join" system covers the race conditions.
import assert from "node:assert/strict";
import { cpSync, readdirSync } from "node:fs";
import { describe, test } from "node:test";
import {
  clientOf,
  copyVolume,
  createAuto,
  createLike,
  fetchText,
  idsIn,
  move,
  read,
  seedsFlag,
  wipe,
  write,
} from "../../support/cluster/auto-cluster.ts";
import { eventually } from "../../support/eventually.ts";

describe("cluster isolation", { concurrency: 2 }, () => {
  test("a process with copied settings, a copied volume or another cluster token cannot replace a member", async () => {
    await using cluster = await createAuto({});
    await cluster.startMembers();
    const [m1, m3] = [cluster.member(0), cluster.member(2)];
    await using client = clientOf(m1);
    const before = await idsIn(client);
    const [empty, full, clone, foreign] = [
      await createLike(cluster, m3, "empty"),
      await createLike(cluster, m3, "full"),
      await createLike(cluster, m3, "clone"),
      await createLike(cluster, m3, "foreign"),
    ];
    m3.addFlags("--initial-cluster-state=existing");
    await copyVolume(m3, full.dataDir);
    cpSync(full.dataDir, clone.dataDir, { recursive: true });
    for (const copy of [empty, full]) copy.addFlags(`--initial-advertise-peer-urls=${m3.peerUrl}`);
    foreign.addFlags("--name=x", "--initial-cluster-token=staging");
    full.start();
    await full.logs(/the data directory is a copy/);
    await m3.stop();
    m3.addFlags("--initial-cluster-state=auto");
    await cluster.startMembers([m3]);
    for (const process of [empty, clone, foreign]) process.start();
    await empty.logs(/the leader rejected the join request: another process responds at/);
    await clone.logs(/is running, so this directory is a copy of its data/);
    await foreign.logs(/a cluster with another --initial-cluster-token/);

    await Promise.all([clone, foreign, full, m3].map((process) => process.kill()));
    const seen = full.log.length;
    full.start();
    await empty.logs(/the leader rejected the join request: it cannot connect to/);
    await eventually("the copy still waits", () => /is a copy/.test(full.log.slice(seen)));
    await cluster.startMembers([m3]);
    assert.deepEqual(await idsIn(client), before);
  });

  test("peer URLs can change with member update, automatically, or on all members at once", async () => {
    await using cluster = await createAuto({});
    await cluster.startMembers();
    const [m1, m2, m3] = [cluster.member(0), cluster.member(1), cluster.member(2)];
    await write(m1, "a");
    await using client = clientOf(m1);
    const first = await idsIn(client);
    for (const member of [m2, m3]) {
      await member.stop();
      await move(member);
      if (member === m2) await eventually("the update", () => client.cluster.update(first["m2"] ?? 0n, [m2.peerUrl]));
      await cluster.startMembers([member]);
    }
    const second = await idsIn(client);
    assert.deepEqual([second["m2"] === first["m2"], second["m3"] === first["m3"]], [true, false]);

    await Promise.all(cluster.members.map((member) => member.stop()));
    for (const member of cluster.members) await move(member);
    for (const member of cluster.members) member.addFlags(seedsFlag(cluster.members));
    await cluster.startMembers();
    assert.deepEqual(await idsIn(client), second);
    const urls = cluster.members.map(({ peerUrl }) => peerUrl).sort();
    await eventually("the log has the new URLs", async () =>
      assert.deepEqual((await client.cluster.members()).flatMap(({ peerUrls }) => peerUrls).sort(), urls),
    );
    await wipe(m2);
    await cluster.startMembers([m2]);
    assert.equal(await read(m2, "a"), "1");
  });

  test("--force-new-cluster does not disturb a running majority, and is not ready while that majority runs", async () => {
    await using cluster = await createAuto({});
    await cluster.startMembers();
    const [m1, m2, m3] = [cluster.member(0), cluster.member(1), cluster.member(2)];
    await write(m1, "old");
    await m1.stop();
    await write(m2, "new");
    m1.addFlags("--force-new-cluster");
    m1.start();
    assert.equal(await m1.ended(), 2);
    assert.match(m1.log, /--force-new-cluster is refused: the cluster is running at/);

    m1.addFlags("--force-new-cluster-despite-leader");
    m1.start();
    await m1.logs(/not ready: another cluster claims this member/);
    assert.match(await fetchText(m1, "/readyz"), /another cluster \([0-9a-f]+\) with a leader claims this member/);
    assert.match(await fetchText(m1, "/metrics"), /^keelson_cluster_conflict 1$/m);
    await m3.stop();
    await cluster.startMembers([m3]);
    assert.equal(await read(m3, "new"), "1");
    assert.deepEqual(
      readdirSync(m3.dataDir).filter((name) => name.startsWith("member.")),
      [],
    );

    await Promise.all([wipe(m2), wipe(m3)]);
    await cluster.startMembers([m2]);
    await m1.ready();
    assert.deepEqual([await read(m2, "old"), await read(m2, "new")], ["1", undefined]);
    const ids = await Promise.all(
      [m1, m2].map(async (member) => /^keelson_cluster_info\{.+/m.exec(await fetchText(member, "/metrics"))?.[0]),
    );
    assert.match(ids[0] ?? "", /cluster_id="[0-9a-f]+"\} 1/);
    assert.equal(ids[1], ids[0]);
  });

  test("if two members use --force-new-cluster at the same time, only one becomes ready", async () => {
    await using cluster = await createAuto({ size: 2 });
    await cluster.startMembers();
    await Promise.all(cluster.members.map((member) => member.stop()));
    for (const member of cluster.members) {
      member.addFlags("--force-new-cluster", "--force-new-cluster-despite-leader");
      member.start();
    }
    await eventually("one member yields", async () => {
      const answers = await Promise.all(cluster.members.map((member) => fetchText(member, "/readyz")));
      assert.deepEqual(answers.map((text) => (/claims this member/.test(text) ? "claimed" : text)).sort(), [
        "claimed",
        "ok\n",
      ]);
    });
  });
});
