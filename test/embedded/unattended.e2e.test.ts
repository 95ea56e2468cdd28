// Tests unattended operation of an embedded member: deleted files, disk space, adding members, backups and CLI access.
import assert from "node:assert/strict";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { eventually } from "../support/eventually.ts";
import { runKeelson } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { memberIn } from "./processes.ts";
import { clusterOf, linux, logOf, open, SECRET, start } from "./programs.ts";

async function directoryWith(value: string): Promise<string> {
  const dir = temporaryDirectory();
  await using db = await open({ dir });
  await db.put("key", value);
  return dir;
}

const read = (dir: string) => runKeelson(["--data-dir", dir, "get", "key", "--print-value-only"]);

test("the CLI connects to an embedded member with --data-dir, even after its sockets were deleted", async () => {
  const dir = path.join(temporaryDirectory(), `a, b#${"x".repeat(100)}`);
  await using db = await open({ dir });
  await db.put("key", "value");
  const sockets = () => readFileSync(path.join(dir, "run", "sockets"), "utf8").split("\n")[1] ?? "";
  for (const deleted of [sockets(), path.join(dir, "run")]) {
    rmSync(deleted, { recursive: true });
    await eventually("it answers", async () => (await read(dir)).stdout === "value\n");
  }
  for (const words of [
    ["endpoint", "health", "--cluster"],
    ["snapshot", "save", `${dir}.db`],
  ])
    assert.partialDeepStrictEqual(await runKeelson([...words, "--data-dir", dir]), { status: 0 });

  cpSync(path.join(dir, "run"), path.join(`${dir}-copy`, "run"), { recursive: true });
  assert.match((await read(`${dir}-copy`)).stderr, /^Error: cannot reach an embedded member in .*-copy; /);
  const last = sockets();
  await db.stop();
  assert.equal(existsSync(last), false);
});

test("the `failed` signal fires if the WAL directory is deleted or the data directory is moved", async (t) => {
  logOf(t);
  const lose = async (shared: boolean, remove: (dir: string) => void): Promise<void> => {
    const dir = path.join(temporaryDirectory(), "data");
    await using db = await open({ dir, shared });
    remove(dir);
    await eventually("it fails", () => db.failed.aborted);
    assert.match(db.failed.reason.message, /has lost its data: .* was deleted or moved/);
    await assert.rejects(db.put("key", ""), { code: "cancelled" });
  };
  await lose(false, (dir) => rmSync(path.join(dir, "member", "wal"), { recursive: true, maxRetries: 5 }));
  await lose(true, (dir) => renameSync(dir, `${dir}-old`));
});

test(
  "with `releaseOnExit`, a lock is free after its application and member are killed and restarted",
  linux,
  async () => {
    const dir = temporaryDirectory();
    writeFileSync(path.join(dir, "run"), "the program's own file");
    await using program = start(`const db = await open({ dir: "${dir}", releaseOnExit: true });
    await db.lock("held", { ttlSeconds: 900 }); console.log("holds"); process.stdin.resume();`);
    await program.prints("holds");
    process.kill(memberIn(dir), "SIGKILL");
    await program.stop("SIGKILL");
    await using db = await open({ dir });
    assert.equal(await db.lockHolder("held"), undefined);
  },
);

test("an embedded member stays writable across short runs that together write several times its quota", async (t) => {
  logOf(t);
  const options = { dir: temporaryDirectory(), flags: { "quota-backend-bytes": `${4 << 20}` } };
  for (let run = 1; run <= 4; run++) {
    await using db = await open(options);
    for (let count = 0; count < 30; count++) await db.put("state", "x".repeat(100_000));
    assert.equal((await db.getKey("state"))?.version, 30 * run);
  }
});

test("a single embedded member logs nothing after it was suspended", linux, async (t) => {
  const log = logOf(t);
  const dir = temporaryDirectory();
  await using db = await open({ dir });
  const member = memberIn(dir);
  const writes = Promise.all(Array.from({ length: 2000 }, (_, at) => db.put(`${at}`, "")));
  await db.getKey("0");
  process.kill(member, "SIGSTOP");
  await delay(1500);
  process.kill(member, "SIGCONT");
  await writes;
  await db.stop();
  assert.equal(log(), "");
});

test("`restoreFrom` restores into an empty directory, even after an interruption, and never overwrites data", async (t) => {
  const log = logOf(t);
  const [folder, dir] = [temporaryDirectory(), temporaryDirectory()];
  const restoreFrom = path.join(folder, "backup.db");
  await using original = await open();
  await original.put("key", "saved");
  await Promise.all([original.backup(restoreFrom), original.backup(restoreFrom)]);
  await assert.rejects(original.backup(restoreFrom, { signal: AbortSignal.abort() }), { code: "cancelled" });
  await assert.rejects(original.backup(path.join(folder, "no", "file")), /^Error: cannot save a backup at .*ENOENT/);
  assert.deepEqual(readdirSync(folder), ["backup.db"]);

  writeFileSync(`${restoreFrom}.cut`, readFileSync(restoreFrom).subarray(1));
  await assert.rejects(open({ dir, restoreFrom: `${restoreFrom}.cut` }), /cannot restore .*: its checksum is wrong/);
  for (const left of ["restoring", "store/half"]) cpSync(restoreFrom, path.join(dir, "member", left));
  await assert.rejects(open({ dir }), /a restore into .* was interrupted; repeat it/);
  writeFileSync(path.join(dir, "member", "restoring"), path.join(realpathSync(dir), "member", "wal"));
  await assert.rejects(open({ dir, restoreFrom, flags: { "wal-dir": folder } }), /contains files/);
  for (const expected of ["saved", "newer"]) {
    await using db = await open({ dir, restoreFrom });
    assert.equal((await db.put("key", "newer", { prevKv: true })).prevKv?.text, expected);
  }
  assert.equal(log().match(/`restoreFrom` is ignored, because .* has data/g)?.length, 1);
  assert.ok(readdirSync(path.join(dir, "member", "store")).includes("half"), "a file with a foreign name is kept");

  const options = { restoreFrom, cluster: await clusterOf("a", "b"), secret: SECRET };
  await using a = await open({ ...options, name: "a" });
  await using b = await open({ ...options, name: "b" });
  await Promise.all([a.ready(), b.ready()]);
  assert.equal((await b.getKey("key"))?.text, "saved");
});

test("empty members join a restored member, and `restoreFrom` is rejected once that cluster is running", async (t) => {
  logOf(t);
  const restoreFrom = pathToFileURL(path.join(temporaryDirectory(), "backup.db"));
  await using original = await open();
  await original.put("key", "saved");
  await original.backup(restoreFrom);
  const options = { cluster: await clusterOf("a", "b", "c"), secret: SECRET };
  await using a = await open({ ...options, name: "a", restoreFrom });
  await using b = await open({ ...options, name: "b" });
  await assert.rejects(a.ready({ signal: AbortSignal.timeout(1000) }), { name: "TimeoutError" });
  await using c = await open({ ...options, name: "c" });
  await Promise.all([a, b, c].map((db) => db.ready()));
  await a.stop();
  assert.equal((await eventually("two members have a quorum", () => c.getKey("key")))?.text, "saved");

  await assert.rejects(open({ ...options, name: "a", restoreFrom }), /to get its data, remove `restoreFrom`$/);
  await using replaced = await open({ ...options, name: "a" });
  await replaced.ready();
  assert.equal((await replaced.getKey("key"))?.text, "saved");
});

test("`open` resolves symbolic links when it warns about a directory that a build deletes", async () => {
  const home = temporaryDirectory();
  mkdirSync(path.join(home, ".next"));
  symlinkSync(path.join(home, ".next"), path.join(home, "inside"));
  symlinkSync(home, path.join(home, ".next", "outside"));
  await using program = start(`for (const dir of ["inside/lost", ".next/outside/kept"])
    await (await open({ dir: "${home}/" + dir })).stop();`);
  assert.equal(await program.ended(), 0);
  assert.match(program.output, /open: \S+\/\.next\/lost is inside \.next, which `next build` deletes/);
  assert.doesNotMatch(program.output, /kept/);
});

test("a single embedded member grows to a three-member cluster only after all other members have started", async (t) => {
  logOf(t);
  const options = { cluster: await clusterOf("a", "b", "c"), secret: SECRET };
  const dir = await directoryWith("value");
  await using b = await open({ ...options, name: "b" });
  await using early = await open({ ...options, name: "a", dir });
  await assert.rejects(early.ready({ signal: AbortSignal.timeout(1000) }), { name: "TimeoutError" });
  await early.stop();
  await using a = await open({ ...options, name: "a", dir });
  await using c = await open({ ...options, name: "c" });
  await Promise.all([a, b, c].map((db) => db.ready()));
  const members = (await c.cluster.members()).map(({ name, peerUrls }) => [
    name,
    peerUrls.join().slice("http://".length),
  ]);
  assert.deepEqual(Object.fromEntries(members), options.cluster);
  await a.stop();
  assert.equal((await eventually("two members have a quorum", () => c.getKey("key")))?.text, "value");
});

test("two directories with data cannot form one cluster, and can still be opened separately", async (t) => {
  logOf(t);
  const options = { cluster: await clusterOf("a", "b"), secret: SECRET };
  const [first, second] = await Promise.all([directoryWith("a"), directoryWith("b")]);
  await using a = await open({ ...options, name: "a", dir: first });
  const b = open({ ...options, name: "b", dir: second }).then((db) => {
    t.after(() => db.stop());
    return db.ready();
  });
  await assert.rejects(Promise.race([a.ready(), b]), /holds a single-member cluster, but there is other data at [ab];/);
  await a.stop();
  await using alone = await open({ dir: first });
  assert.equal((await alone.getKey("key"))?.text, "a");
});
