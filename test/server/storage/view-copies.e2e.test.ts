// A slow reader of the store continues from a copy, which never takes the space that writes need.
import { test } from "node:test";
import { withoutNamespaces as skip } from "../../support/namespaces.ts";
import { onVolume } from "./on-volume.ts";

/** `store` writes rows of 100 kB. `churn` overwrites one row, so only a view makes the disk use grow. */
const SET_UP = `
  const { OpenViews } = await import("./src/db/adapters/index.ts");
  const { eventually } = await import("./test/support/eventually.ts");
  const views = new OpenViews();
  const engine = new DiskEngine(dir + "/store", { onFailure: assert.fail, views });
  views.availableBytes = () => Math.max(0, freeBytes(dir) - engine.sizes().checkpointBytes);
  const keyOf = (index) => Uint8Array.of(index >> 8, index);
  const commit = (writes) => (engine.commit(writes), engine.flushed());
  const store = async (mib) => {
    for (let index = 0; index < 10 * mib; index++)
      await commit([{ table: "key", key: keyOf(index), value: Buffer.alloc(100_000, index) }]);
  };
  const churn = async (mib) => {
    for (let round = 0; round < mib; round++)
      await commit([{ table: "lease", key: keyOf(0), value: Buffer.alloc(MIB, engine.commits) }]);
  };
  const churnUntil = async (isDone) => {
    for (let round = 0; !isDone(); round++) {
      assert.ok(round < 1000);
      await churn(1);
    }
  };
  const walBytes = () => fs.statSync(fs.globSync(dir + "/store/*-wal")[0]).size;
  const isCopying = () => fs.existsSync(dir + "/store/1.sqlite.new");
  const churnUntilMoved = async () => {
    await churnUntil(() => walBytes() > 2 * MIB);
    await churnUntil(() => walBytes() <= MIB);
  };
  const openView = () => engine.view({ isAbortable: true });
  const isReadable = (view) => { try { return view.get("key", keyOf(1))[0] === 1 } catch { return false } };
  const assertAborted = (view, reason) => assert.throws(() => view.get("key", keyOf(1)), reason);`;

function scenario(name: string, volumeMib: number, code: string): void {
  test(name, { skip }, () => onVolume(volumeMib, SET_UP + code));
}

scenario(
  "a view that moves to its copy in the middle of a range keeps its state, and its disk use stops growing",
  128,
  `await store(10);
  const freeBefore = freeBytes(dir);
  engine.commit([{ table: "meta", key: keyOf(0), value: Buffer.from("not yet in the file") }]);
  const expected = [...engine.range("key", { to: keyOf(90) })];
  const view = openView();
  const rows = view.range("key", { to: keyOf(90) });
  const first = [rows.next().value, rows.next().value];
  await commit(expected.map(([key]) => ({ table: "key", key, value: undefined })));
  await churnUntilMoved();
  await churn(200);
  assert.deepEqual(files(), ["store", "store/1.sqlite", "store/1.sqlite-wal"]);
  assert.deepEqual([...first, ...rows], expected);
  assert.equal(Buffer.from(view.get("meta", keyOf(0))).toString(), "not yet in the file");
  assert.equal(view.get("lease", keyOf(0)), undefined);
  view.close();
  await eventually("the copy's space is free", () => freeBytes(dir) >= freeBefore && views.copyBytes === 0);`,
);

scenario(
  "a view whose copy does not fit gets none, and is aborted",
  128,
  `await store(45);
  const view = openView();
  await churnUntil(() => (assert.ok(!isCopying()), !isReadable(view)));
  assertAborted(view, /slow transfers kept .* did not fit: it needed 8\\d MiB, but only 7\\d MiB/);`,
);

scenario(
  "a copy is given up if another program takes its space, and the view survives that",
  200,
  `await store(40);
  const view = openView();
  let hasStarted = false;
  const watcher = fs.watch(dir + "/store", (_, name) => {
    if (name !== "1.sqlite.new") return;
    watcher.close();
    hasStarted = true;
    leave(60 * MIB);
  });
  await churnUntil(() => hasStarted);
  await eventually("the copy is deleted", () => !isCopying() && views.copyBytes === 0);
  await churn(1);
  assert.ok(isReadable(view) && walBytes() > 8 * MIB);
  await churnUntil(() => !isReadable(view));
  assertAborted(view, /did not fit/);`,
);

scenario(
  "a complete copy makes way for a transaction on a disk that has filled up",
  128,
  `await store(20);
  const view = openView();
  await churnUntilMoved();
  leave(0);
  await commit([{ table: "key", key: keyOf(999), value: Buffer.alloc(4 * MIB) }]);
  assertAborted(view, /did not fit/);`,
);

scenario(
  "a complete copy makes way for deletions that may need more than the reserve",
  128,
  `await store(20);
  const view = openView();
  await churnUntilMoved();
  leave(45 * MIB);
  const remove = (length) => commit(Array.from({ length }, (_, at) => ({ table: "key", key: keyOf(at), value: undefined })));
  await remove(1000);
  assert.ok(isReadable(view));
  await remove(5000);
  assertAborted(view, /did not fit/);`,
);

scenario(
  "overlapping views get a limited number of copies, and only the others are aborted",
  200,
  `await store(2);
  const opened = Array.from({ length: 10 }, openView);
  await churnUntil(() => !isReadable(opened.at(-1)));
  assert.deepEqual(opened.map(isReadable), opened.map((_, at) => at < 8));
  assertAborted(opened.at(-1), /8 other transfers had copies/);
  await churn(1);
  assert.equal(walBytes(), MIB);`,
);

scenario(
  "overlapping copies leave the reserve free, and outlast the views that have none",
  160,
  `await store(25);
  const opened = Array.from({ length: 6 }, openView);
  await churnUntil(() => {
    assert.ok(views.copyBytes < 4 * 24 * MIB);
    return !isReadable(opened.at(-1));
  });
  await churn(100);
  assert.ok(isReadable(opened[0]) && freeBytes(dir) > 40 * MIB);`,
);

scenario(
  "a view that has moved does not keep the file that a defragmentation replaces",
  128,
  `await store(20);
  const view = openView();
  await churnUntilMoved();
  const freeBefore = freeBytes(dir);
  await engine.defragment();
  assert.ok(isReadable(view) && freeBytes(dir) > freeBefore - MIB);`,
);

for (const [event, action] of [
  ["the view is closed", "view.close(); await churn(1)"],
  ["the store is defragmented", "await engine.defragment(); assert.ok(isReadable(view)); view.close(); await churn(1)"],
  ["the engine is closed", "await engine.close()"],
])
  scenario(
    `an unfinished copy is deleted when ${event}`,
    400,
    `await store(60);
    const view = openView();
    await churnUntil(isCopying);
    ${action};
    assert.deepEqual([isCopying(), views.copyBytes], [false, 0]);`,
  );

scenario(
  "a stalled backup of a member finishes after writes of more than the volume's size, and can be restored",
  256,
  `await engine.close();
  await using cluster = await Cluster.start({ product: "keelson" });
  await using client = new Client({ endpoints: [cluster.endpoints], dialTimeoutMs: 60_000, requestTimeoutMs: 60_000 });
  for (let index = 0; index < 24; index++) await client.put("key" + index, Buffer.alloc(MIB));
  const backup = client.maintenance.snapshot();
  const first = await backup.next();
  for (let count = 0; count < 256; count++) {
    const { header } = await client.put("hot", Buffer.alloc(MIB));
    if (count % 5 === 0) await client.compact(header.revision, { physical: true });
  }
  const file = elsewhere + "/backup.db";
  fs.writeFileSync(file, Buffer.concat([first.value, ...(await Array.fromAsync(backup))].map(({ blob }) => blob)));
  const { stdout, stderr } = await runKeelson(["snapshot", "restore", file, "--data-dir", elsewhere + "/restored"]);
  assert.match(stdout + stderr, /\\b24 keys/);`,
);
