// Copies of the store on a volume that is too small for them. The volume is a real mount.
import { test } from "node:test";
import { withoutNamespaces } from "../../support/namespaces.ts";
import { skipWithout } from "../../support/system-programs.ts";
import { onVolume } from "./on-volume.ts";

const skip = withoutNamespaces;

test("creating a store on a full disk throws instead of crashing the process", { skip }, () => {
  onVolume(
    4,
    `
    for (const kib of [8, 4, 0]) {
      leave(kib * 1024);
      assert.throws(() => new DiskEngine(dir + "/store", { onFailure: assert.fail }), /ENOSPC/);
    }`,
  );
});

test("a defragmentation frees its copy if the disk fills up meanwhile", { skip }, () => {
  onVolume(
    40,
    `
    const engine = new DiskEngine(dir + "/store", { onFailure: assert.fail });
    for (let at = 1; at <= 12; at++) engine.commit([{ table: "key", key: Uint8Array.of(at), value: new Uint8Array(MIB) }]);
    await engine.flushed();
    const before = { bytes: freeBytes(dir), files: files() };
    // A negative reserve passes the check, so the engine itself runs out of space, as under a disk quota.
    for (const [reserve, error] of [[0, SHORTAGE], [-Infinity, /cannot write/]]) {
      let checks = 0;
      await assert.rejects(engine.defragment(() => { if (++checks === 4) leave(MIB / 2); return reserve }), error);
      free();
      assert.deepEqual(files(), before.files);
      assert.ok(freeBytes(dir) > before.bytes - MIB);
    }
    await engine.defragment();
    assert.equal([...engine.range("key", {})].length, 12);
    await engine.close();`,
  );
});

test("defragmentation, backups and a restore report the space that they need, and leave no copy", { skip }, () => {
  onVolume(
    100,
    `
    await using cluster = await Cluster.start({ product: "keelson", flags: ["--auto-compaction-under-pressure=false"] });
    await using client = new Client({ endpoints: [cluster.endpoints] });
    await fill(client);
    await client.maintenance.defragment();
    leave(8 * MIB);
    await assert.rejects(client.maintenance.defragment(), { code: "resource-exhausted", message: SHORTAGE });
    const snapshot = async (...words) => (await runKeelson(["snapshot", ...words])).stderr;
    assert.match(await snapshot("save", dir + "/backup.db", "--endpoints=" + cluster.endpoints), SHORTAGE);
    assert.equal(await snapshot("save", elsewhere + "/backup.db", "--endpoints=" + cluster.endpoints), "");
    assert.match(await snapshot("restore", elsewhere + "/backup.db", "--data-dir=" + dir + "/new"), SHORTAGE);
    await client.put("still", "running");
    await cluster.member(0).stop();
    assert.match(await snapshot("save", dir + "/backup.db", "--data-dir=" + cluster.member(0).dataDir), SHORTAGE);
    assert.deepEqual(files().filter((file) => /backup|sqlite.new|^new.*sqlite/.test(file)), []);`,
  );
});

test("a migration that runs out of disk space leaves etcd's directory unchanged", {
  skip: skip || skipWithout("etcd"),
}, () => {
  onVolume(
    200,
    `
    await using cluster = await Cluster.start({ product: "etcd" });
    const etcd = cluster.member(0);
    { await using client = new Client({ endpoints: [cluster.endpoints] }); await fill(client) }
    await etcd.stop();
    leave(8 * MIB);
    const etcdFiles = () => fs.globSync("**/*", { cwd: etcd.dataDir }).filter((file) => !/lock/.test(file)).sort();
    const before = etcdFiles();
    assert.match((await runKeelson(["serve", ...etcd.flags])).stderr, SHORTAGE);
    assert.deepEqual(etcdFiles(), before);`,
  );
});

test("a backup that exceeds the free space uses less than half of it, but one that fits may use more", { skip }, () => {
  onVolume(
    16,
    `
    const { SnapshotFile } = await import("./src/backup/snapshot-file.ts");
    const create = () => SnapshotFile.create({ part: dir + "/part" });
    const save = async (file, bytes) => {
      file.expectSize(bytes);
      while (file.bytes < bytes) await file.write(new Uint8Array(32_768));
    };
    const tooLarge = await create();
    await assert.rejects(save(tooLarge, 20 * MIB), SHORTAGE);
    assert.equal(Math.floor(freeBytes(dir) / MIB), 8);
    await tooLarge.close();
    const fitting = await create();
    await save(fitting, 15 * MIB);
    await fitting.close();`,
  );
});
