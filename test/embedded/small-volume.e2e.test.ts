// A single embedded member on a volume that is far smaller than its quota. The volume is a real mount.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNamespaces, withoutNamespaces } from "../support/namespaces.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { project } from "./project.ts";

const PRELUDE = `
import assert from "node:assert/strict";
import fs from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { open } from "keelson/embedded";
const [dir, elsewhere] = process.argv.slice(1);
const value = "v".repeat(50_000);
const putAll = (db, prefix) => Promise.all(Array.from({ length: 20 }, (_, at) => db.put(prefix + at, value)));
const untilError = async (round) => { for (let at = 0; ; at++) try { await round(at) } catch (error) { return { at, error } } };
const putAgain = async (db) => { for (let left = 600; ; left--) try { return await db.put("again", "1") } catch (error) { if (left === 0) throw error; await delay(100) } };
`;

/** Runs a program with `dir` on a volume of `mib` MiB, and returns what it has logged. */
function onSmallVolume(code: string, { mib = 128 } = {}): string {
  const script = `mount -t tmpfs -o size=${mib}m tmpfs "$1" && "$3" --input-type=module -e "$4" "$1" "$2"`;
  const args = [temporaryDirectory(), temporaryDirectory(), process.execPath, PRELUDE + code];
  const { status, stderr } = runInNamespaces(script, { args, cwd: project });
  assert.equal(status, 0, stderr);
  return stderr;
}

const options = { skip: withoutNamespaces };

test("overwriting 1 MB of keys never fails, even after writing twice the size of the volume", options, () => {
  onSmallVolume(`
    await using db = await open({ dir });
    for (let megabytes = 0; megabytes < 256; megabytes++) await putAll(db, "cart/");`);
});

test(
  "a member whose volume fills with live data rejects writes, and accepts them again after a deletion",
  options,
  () => {
    onSmallVolume(`
    await using db = await open({ dir });
    const { at, error } = await untilError((round) => putAll(db, round + "/"));
    assert.match(error.message, /database space exceeded/);
    assert.ok(at > 50, "only " + at + " MB fit");
    assert.equal((await db.getKey("0/0")).text, value);
    await db.delete("", { prefix: true });
    await putAgain(db);`);
  },
);

// The sizes differ by half a log segment, so that the volumes fill up at different positions in a segment.
for (const mib of [96, 104]) {
  test(
    `a volume of ${mib} MiB that history has filled opens with all acknowledged writes, and recovers`,
    options,
    () => {
      const program = `
    const filling = await open({ dir, flags: { "auto-compaction-retention": "0" } });
    // At this pace the store keeps up with the log. The unapplied entries must fit into the reclaimed space.
    const { at } = await untilError(async (round) => { await putAll(filling, "cart/"); await filling.put("round", "" + round); await delay(100) });
    await filling.stop();
    await using db = await open({ dir });
    assert.ok(Number((await db.getKey("round")).text) >= at - 1);
    await putAgain(db);
    for (let megabytes = 0; megabytes < 64; megabytes++) await putAll(db, "cart/");`;
      assert.match(onSmallVolume(program, { mib }), /compacted the log to reclaim space/);
    },
  );
}

test("on a volume filled by another process, a member serves reads and backups until space is freed", options, () => {
  const log = onSmallVolume(`
    { await using db = await open({ dir }); await db.put("key", "1"); }
    assert.throws(() => fs.writeFileSync(dir + "/other", Buffer.alloc(128 << 20)), /ENOSPC/);
    await using db = await open({ dir });
    assert.equal((await db.getKey("key")).text, "1");
    await db.backup(elsewhere + "/backup.db");
    await assert.rejects(db.put("key", "2"), /only serves reads/);
    fs.rmSync(dir + "/other");
    await putAgain(db);`);
  assert.match(log, /only serves reads/);
});

for (const how of ["killed", "killed while idle", "stopped"]) {
  test(`a member that was ${how} reclaims its WAL padding to start on a completely full volume`, options, () => {
    const program = `
    const withHistory = () => open({ dir, flags: { "auto-compaction-retention": "0" } });
    { await using db = await withHistory(); for (let megabytes = 0; megabytes < 38; megabytes++) await putAll(db, "cart/"); }
    const filling = await withHistory();
    await filling.put("last", "1");
    // An idle member marks its last record as synced, so startup does not copy that segment.
    if (${how === "killed while idle"}) await delay(2500);
    if (${how !== "stopped"}) process.kill(Number(fs.readFileSync(dir + "/member/lock", "utf8").split(" ")[0]), "SIGKILL");
    await filling.stop();
    assert.throws(() => fs.writeFileSync(dir + "/other", Buffer.alloc(128 << 20)), /ENOSPC/);
    await using db = await open({ dir });
    assert.equal((await db.getKey("last")).text, "1");
    await putAgain(db);`;
    // On a busy machine, an unused preallocated WAL segment may be left over. The volume must be large enough for the
    // second startup even then, or that startup would already shorten the log.
    const log = onSmallVolume(program, { mib: 160 });
    assert.equal(log.match(/compacted the log to reclaim space/g)?.length, 1, log);
  });
}
