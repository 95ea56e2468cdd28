// Tests members that start before their disks are mounted. A symbolic link simulates the mount point: like a mount,
// retargeting it changes the files at the same paths, and does not affect open files.
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, renameSync, symlinkSync } from "node:fs";
import { describe, test } from "node:test";
import { clientOf, createAuto, fetchText, idsIn, read, write } from "../../support/cluster/auto-cluster.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { runKeelson } from "../../support/run-program.ts";

/** Leaves an empty directory, and returns a function that mounts the files again. */
function unmount(directory: string): () => void {
  const mount = (target: string): void => {
    symlinkSync(target, `${directory}.link`);
    renameSync(`${directory}.link`, directory);
  };
  renameSync(directory, `${directory}.volume`);
  mkdirSync(`${directory}.bare`);
  mount(`${directory}.bare`);
  return () => mount(`${directory}.volume`);
}

describe("late mounts", { concurrency: 2 }, () => {
  for (const state of ["auto", "new"])
    test(`with cluster state ${state}, a waiting member restarts on a late-mounted volume, and locks it`, async () => {
      await using cluster = await (state === "auto" ? createAuto({}) : Cluster.create({ product: "keelson", size: 3 }));
      await cluster.startMembers();
      const late = cluster.member(0);
      await write(late, "key");
      await Promise.all(cluster.members.map((member) => member.kill()));
      const identity = readFileSync(`${late.dataDir}/member/identity.json`, "utf8");
      const mount = unmount(late.dataDir);
      late.start();
      await eventually("the member waits", async () =>
        assert.match(await fetchText(late, "/readyz"), /waiting for m2, m3/),
      );
      mount();
      await late.logs(/has changed while this member was using it/);
      await cluster.startMembers(cluster.members.slice(1));
      assert.equal(await eventually("the member serves", () => read(late, "key")), "1");
      assert.equal(readFileSync(`${late.dataDir}/member/identity.json`, "utf8"), identity);
      const { stderr } = await runKeelson([
        "snapshot",
        "save",
        `${cluster.directory}/x.db`,
        `--data-dir=${late.dataDir}`,
      ]);
      assert.match(stderr, /is in use by process/);
    });

  test("a member whose --wal-dir is empty waits for the mount instead of being replaced immediately", async () => {
    await using cluster = await createAuto({});
    const late = cluster.member(0);
    const walDir = `${cluster.directory}/wal`;
    late.addFlags(`--wal-dir=${walDir}`);
    await cluster.startMembers();
    await using client = clientOf(cluster.member(1));
    const ids = await idsIn(client);
    await late.kill();
    const mount = unmount(walDir);
    late.start();
    await late.logs(/if its disk is not mounted yet, mount it; the member is replaced if the log doesn't appear/);
    mount();
    await eventually("the member serves", () => write(late, "key"));
    assert.deepEqual(await idsIn(client), ids);
  });
});
