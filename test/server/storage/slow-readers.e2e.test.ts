// Slow readers on a small volume are aborted before they fill it, and are otherwise left alone. The volumes have no
// space for a copy of a SQLite store; view-copies.e2e.test.ts has the other cases.
import { test } from "node:test";
import { withoutNamespaces as skip } from "../../support/namespaces.ts";
import { onVolume } from "./on-volume.ts";

const setUp = `
  const { OpenViews } = await import("./src/db/adapters/index.ts");
  const views = new OpenViews();
  const engine = new DiskEngine(dir + "/store", { onFailure: assert.fail, views });
  views.availableBytes = () => Math.max(0, freeBytes(dir) - engine.sizes().checkpointBytes);
  const key = Uint8Array.of(1);
  const overwrite = async (count, bytes = MIB) => {
    for (let round = 0; round < count; round++) {
      engine.commit([{ table: "key", key, value: Buffer.alloc(bytes, engine.commits) }]);
      await engine.flushed();
    }
  };
  // The store gets too large for a copy, and its volume has 100 MiB left.
  const enlarge = async () => {
    for (let index = 0; index < 60; index++) {
      engine.commit([{ table: "lease", key: Uint8Array.of(index), value: Buffer.alloc(MIB) }]);
      await engine.flushed();
    }
  };
  const openView = () => engine.view({ isAbortable: true });
  const assertAborted = (view) => assert.throws(() => view.get("key", key), /slow transfers kept/);
  await overwrite(1);`;

test("overlapping views are aborted before they fill the disk, and their space is reused", { skip }, () => {
  onVolume(
    160,
    `${setUp}
    await enlarge();
    const first = openView();
    await overwrite(40);
    assert.equal(first.get("key", key)[0], 0);
    for (let round = 0; round < 30; round++) {
      openView();
      await overwrite(10);
      assert.ok(freeBytes(dir) > 40 * MIB);
    }
    assertAborted(first);`,
  );
});

test("the small commits of a compaction abort a view later than writes do", { skip }, () => {
  onVolume(
    160,
    `${setUp}
    await enlarge();
    const remove = async () => {
      engine.commit([{ table: "key", key, value: undefined }]);
      await engine.flushed();
    };
    const view = openView();
    await overwrite(35);
    leave(30 * MIB);
    await remove();
    assert.equal(view.get("key", key)[0], 0);
    leave(15 * MIB);
    await remove();
    assertAborted(view);`,
  );
});

test("on a nearly full disk, only views that retain much space are aborted", { skip }, () => {
  onVolume(
    100,
    `${setUp}
    await overwrite(1, 10 * MIB);
    const ofDeletedFile = openView();
    const internal = engine.view();
    await overwrite(1, 100);
    await engine.defragment();
    await overwrite(2, 100);
    assert.equal(ofDeletedFile.get("key", key).length, 10 * MIB);
    leave(10 * MIB);
    const recent = openView();
    await overwrite(10, 200);
    assertAborted(ofDeletedFile);
    assert.equal(recent.get("key", key).length, 100);
    assert.equal(internal.get("key", key).length, 10 * MIB);`,
  );
});

const SINGLE_MEMBER = `
  await using cluster = await Cluster.start({ product: "keelson" });
  const member = cluster.member(0);
  await using client = new Client({ endpoints: [cluster.endpoints], dialTimeoutMs: 60_000, requestTimeoutMs: 60_000 });
  for (let index = 0; index < 24; index++) await client.put("key" + index, Buffer.alloc(MIB));
  const churn = async (mib, afterPut) => {
    for (let count = 0; count < mib; count++) {
      const { header } = await client.put("hot", Buffer.alloc(MIB));
      if (count % 20 === 0) await client.compact(header.revision);
      await afterPut?.();
    }
  };`;

test("a member with default flags warns about a small volume, and aborts a backup that would fill it", { skip }, () => {
  onVolume(
    256,
    `${SINGLE_MEMBER}
    assert.match(member.log, /the data volume may fill up before the storage quota is reached/);
    const metrics = await (await fetch(member.clientUrl + "/metrics")).text();
    assert.match(metrics, /^keelson_disk_total_bytes 268435456$/m);
    assert.ok(Number(/^keelson_disk_free_bytes (.*)/m.exec(metrics)[1]) < (256 - 24) * MIB);

    for (let index = 24; index < 80; index++) await client.put("key" + index, Buffer.alloc(MIB)); // too much for a copy
    const backup = client.maintenance.snapshot();
    await backup.next();
    await churn(256);
    await assert.rejects(Array.fromAsync(backup), { code: "resource-exhausted", message: /backup was aborted.*did not fit/ });
    assert.match(member.log, /would have filled the disk/);
    await Array.fromAsync(client.maintenance.snapshot());`,
  );
});

test("a range that is read slowly is aborted before the compaction that it blocks fills the disk", { skip }, () => {
  onVolume(
    256,
    `${SINGLE_MEMBER}
    const { request } = await import("node:http");
    const range = JSON.stringify({ key: btoa("key"), range_end: btoa("kez") });
    const body = await new Promise((resolve) => request(member.clientUrl + "/v3/kv/range", { method: "POST" }, resolve).end(range));
    body.on("error", () => undefined);
    await churn(256, () => body.read(Math.min(50_000, body.readableLength)));
    await assert.rejects(Array.fromAsync(body), /aborted/);`,
  );
});

test("a volume of four times the quota causes no warning", { skip }, () => {
  onVolume(
    160,
    `
    await using cluster = await Cluster.start({ product: "keelson", flags: ["--quota-backend-bytes=" + 40 * MIB] });
    assert.doesNotMatch(cluster.member(0).log, /data volume/);`,
  );
});
