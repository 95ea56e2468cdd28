// Copied and rolled-back volumes without --initial-cluster-state=auto.
import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { snapshotVolume, stopAll } from "../../support/cluster/accidents.ts";
import { leaderFirst, read, seedsFlag, wipe, write } from "../../support/cluster/auto-cluster.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { runKeelson } from "../../support/run-program.ts";

const THREE = { product: "keelson", size: 3, flags: ["--first-election-wait=0"] } as const;

describe("old volumes", { concurrency: 2 }, () => {
  test("copies at new addresses refuse to start beside their originals, even if they have run before", async () => {
    await using production = await Cluster.start(THREE);
    await using staging = await Cluster.create(THREE);
    await stopAll(production.members);
    for (const [at, copy] of staging.members.entries()) {
      cpSync(production.member(at).dataDir, copy.dataDir, { recursive: true });
      copy.reportsExit = false;
      copy.addFlags(seedsFlag(staging.members), "--initial-cluster-token=staging");
    }
    // While the original is down, a copy looks like a member that has moved.
    const early = staging.member(0);
    early.start();
    await early.logs("restarting member");
    await early.stop();

    await production.startMembers();
    for (const copy of staging.members) copy.start();
    assert.deepEqual(await Promise.all(staging.members.map((copy) => copy.ended())), [2, 2, 2]);
    for (const [at, { log }] of staging.members.entries())
      assert.match(log, new RegExp(`is a copy: member \\w+ is already running at ${production.member(at).peerUrl}`));
  });

  test("a second staging copy of one backup is no copied volume, although it has the same IDs", async () => {
    await using one = await Cluster.start({ product: "keelson" });
    await using other = await Cluster.create({ product: "keelson" });
    const [first, second, file] = [one.member(0), other.member(0), path.join(one.directory, "backup.db")];
    await write(first, "key");
    await runKeelson(["snapshot", "save", file, `--endpoints=${one.endpoints}`]);
    await wipe(first);
    for (const { dataDir } of [first, second])
      await runKeelson(["snapshot", "restore", file, ...first.flags, `--data-dir=${dataDir}`]);
    await one.startMembers();
    await other.startMembers();
    assert.equal(await read(second, "key"), "1");
  });

  test("a member whose rollback was detected helps to elect only a complete log, also after a restart", async () => {
    await using cluster = await Cluster.start(THREE);
    const [leader, rolledBack, lagging] = await leaderFirst(cluster);
    await rolledBack.stop();
    const rollBack = snapshotVolume(rolledBack);
    await cluster.startMembers([rolledBack]);
    await lagging.stop();
    await write(leader, "paid");
    // While it is suspended, the leader does not notice that it has no quorum.
    leader.signal("SIGSTOP");
    await rolledBack.kill();
    rollBack();
    rolledBack.start();
    await rolledBack.logs(/restarting member.*restarting member/s);
    leader.signal("SIGCONT");
    await leader.logs("has lost its log");
    await leader.kill();
    await rolledBack.stop();

    for (const member of [rolledBack, lagging]) member.start();
    await rolledBack.logs(/lacks committed entry \d+, and votes only for a member that has it/);
    await lagging.stop();
    await cluster.startMembers([leader]);
    assert.equal(await read(rolledBack, "paid"), "1");
  });
});
