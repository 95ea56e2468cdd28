// Tests several processes that share one embedded member.
import assert from "node:assert/strict";
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { eventually } from "../support/eventually.ts";
import { ROOT } from "../support/repository.ts";
import { RunningProgram, runProgram } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { installAs } from "./install-as.ts";
import { memberIn, processesIn } from "./processes.ts";
import { clusterOf, IndeterminateError, linux, logOf, open, SECRET, start } from "./programs.ts";
import { childrenOf, hasExited, library, project } from "./project.ts";

/** Longer than any test. */
const ttlSeconds = 900;
const newOptions = () => ({ dir: path.join(temporaryDirectory(), "data"), shared: true });
const noneLeftIn = (dir: string) => eventually("no member is left", () => processesIn(dir).length === 0);

async function release(version: string): Promise<{ open: typeof open; project: string }> {
  const project = temporaryDirectory();
  return { ...(await import(installAs(version, { from: path.join(library, "../.."), project }))), project };
}

test("concurrent shared opens start one detached member, which exits after the last `stop`", linux, async (t) => {
  const log = logOf(t);
  const options = newOptions();
  const [last, ...others] = await Promise.all([open(options), open(options), open(options)]);
  assert.deepEqual((await Promise.all([last, ...others].map((db) => db.increment("n")))).sort(), [1, 2, 3]);
  const member = memberIn(options.dir);
  await eventually("the member is detached", () => childrenOf(process.pid).length === 0);
  await assert.rejects(open({ dir: options.dir }), new RegExp(`in use by process ${member};.*shared: true`));
  await Promise.all(others.map((db) => db.stop()));
  assert.deepEqual([await last.increment("n"), memberIn(options.dir)], [4, member]);
  await last.stop();
  assert.deepEqual([readdirSync(path.join(options.dir, "run")), log()], [["lock.db"], ""]);

  await using _private = await open({ dir: options.dir });
  await assert.rejects(open(options), /is in use by process \d+; .* every process must open it with `shared: true`$/);
});

test("workers of node:cluster and threads share a member, which exits after them", linux, async () => {
  const options = newOptions();
  writeFileSync(
    path.join(project, "workers.mjs"),
    `import cluster from "node:cluster";
    import { isMainThread, Worker } from "node:worker_threads";
    import { open } from "keelson/embedded";
    if (cluster.isPrimary && isMainThread) for (const _ of [1, 2]) cluster.fork(), new Worker(import.meta.filename);
    else console.log(await (await open(${JSON.stringify(options)})).increment("n"));
    cluster.worker?.disconnect();`,
  );
  const { stdout, stderr } = await runProgram(process.execPath, ["workers.mjs"], { cwd: project });
  assert.deepEqual(stdout.trim().split("\n").sort(), ["1", "2", "3", "4"], stderr);
  await noneLeftIn(options.dir);
});

test(
  "a killed member is restarted: a write in flight is indeterminate, and locks and watches continue",
  linux,
  async (t) => {
    const log = logOf(t);
    const options = newOptions();
    await using db = await open(options);
    const lock = await db.lock("held", { ttlSeconds });
    const watcher = db.watch("after");
    await watcher.ready();
    const member = memberIn(options.dir);
    await db.put("before", "");
    process.kill(member, "SIGSTOP");
    const write = assert.rejects(db.put("during", ""), IndeterminateError);
    await new Promise(setImmediate);
    process.kill(member, "SIGKILL");
    await write;
    await eventually("a write succeeds", () => db.put("after", "the restart"));
    assert.equal((await watcher[Symbol.asyncIterator]().next()).value?.events[0]?.kv.text, "the restart");
    assert.deepEqual([(await db.lockHolder("held"))?.revision, lock.lost.aborted], [lock.revision, false]);
    assert.match(log(), /^keelson: restarting the embedded member, which has exited$/m);

    writeFileSync(path.join(options.dir, "member", "identity.json"), "damaged");
    process.kill(memberIn(options.dir), "SIGKILL");
    await eventually("it fails", () => db.failed.aborted);
    assert.match(db.failed.reason.message, /cannot start: .*identity\.json.* \(3 starts have failed\)$/);
  },
);

test("restarting a shared member does not create an empty database if its directory was deleted", linux, async (t) => {
  logOf(t);
  const options = newOptions();
  await using db = await open(options);
  process.kill(memberIn(options.dir), "SIGKILL");
  rmSync(options.dir, { recursive: true });
  await eventually("it fails", () => db.failed.aborted);
  assert.match(db.failed.reason.message, /has lost its data/);
  assert.equal(existsSync(options.dir), false);
});

test("`stop` during a restart waits for the member that it has started", linux, async (t) => {
  logOf(t);
  const options = newOptions();
  await using db = await open(options);
  const member = memberIn(options.dir);
  process.kill(member, "SIGKILL");
  await eventually("a successor starts", () => processesIn(options.dir).some((pid) => pid !== member));
  await db.stop();
  assert.deepEqual(readdirSync(path.join(options.dir, "run")), ["lock.db"]);
});

test(
  "releaseOnExit releases locks and elections at process exit, not at `stop`, and keeps other leases",
  linux,
  async (t) => {
    logOf(t);
    const options = newOptions();
    await using db = await open(options);
    const holder = (name: string, { releaseOnExit = true, next = "" }) =>
      start(`const db = await open(${JSON.stringify({ ...options, releaseOnExit })});
      await db.lock("${name}", { ttlSeconds: ${ttlSeconds} });
      await db.campaign("${name}-election", "", { ttlSeconds: ${ttlSeconds} });
      await db.put("leased/${name}", "", { lease: await db.lease(${ttlSeconds}) });
      ${next}; console.log("holds"); process.stdin.resume();`);
    await using killed = holder("killed", {});
    await using stopped = holder("stopped", { next: "await db.stop()" });
    await using optedOut = holder("opted-out", { releaseOnExit: false });
    await Promise.all([killed, stopped, optedOut].map((program) => program.prints("holds")));
    await optedOut.stop("SIGKILL");
    await killed.stop("SIGKILL");
    await Promise.all([db.lock("killed"), db.campaign("killed-election", "")]);
    assert.equal(await db.tryLock("stopped"), undefined);

    process.kill(memberIn(options.dir), "SIGKILL");
    await stopped.stop("SIGKILL");
    await eventually("its lock is free", () => db.lock("stopped"));
    assert.deepEqual(
      [await db.tryLock("opted-out"), (await db.get("leased/", { prefix: true })).count],
      [undefined, 3],
    );
  },
);

test("one holder file records the locks of all threads, which are released when the process exits", linux, async () => {
  const options = newOptions();
  await using db = await open(options);
  writeFileSync(
    path.join(project, "threads.mjs"),
    `import { once } from "node:events";
    import { isMainThread, threadId, Worker } from "node:worker_threads";
    import { open } from "keelson/embedded";
    const db = await open(${JSON.stringify(options)});
    await db.lock("of-" + threadId, { ttlSeconds: ${ttlSeconds} });
    if (!isMainThread) process.exit();
    await Promise.all([1, 2].map(() => once(new Worker(import.meta.filename), "exit")));
    console.log("holds"); process.stdin.resume();`,
  );
  await using program = new RunningProgram(process.execPath, ["threads.mjs"], { cwd: project });
  await program.prints("holds");
  const files = () => readdirSync(path.join(options.dir, "run")).filter((name) => name.startsWith("holder-"));
  const locks = async () => (await db.get("of-", { prefix: true })).count;
  assert.deepEqual([files().length, await locks()], [1, 3]);
  await program.stop("SIGKILL");
  await eventually("the file is deleted", () => files().length === 0);
  assert.equal(await locks(), 0);
});

test(
  "after SIGTERM, a shared member runs until the process that started it detaches, and is then replaced",
  linux,
  async (t) => {
    const log = logOf(t);
    const options = newOptions();
    await using starter = start(`const db = await open(${JSON.stringify(options)}); console.log("open");
    process.stdin.once("data", () => db.put("last", "words").then(() => db.stop()).then(() => console.log("left")));`);
    await starter.prints("open");
    await using db = await open(options);
    const lock = await db.lock("held", { ttlSeconds });
    const first = memberIn(options.dir);
    process.kill(first, "SIGTERM");
    await (await open(options)).stop();
    assert.deepEqual([await db.increment("n"), memberIn(options.dir)], [1, first]);
    starter.write("\n");
    await starter.prints("left");
    await eventually("it exits", () => hasExited(first));
    assert.equal((await eventually("a successor answers", () => db.getKey("last")))?.text, "words");
    assert.deepEqual([(await db.lockHolder("held"))?.revision, log()], [lock.revision, ""]);
  },
);

test("a shared member outlives the process that started it, until it receives SIGTERM", linux, async () => {
  const options = newOptions();
  await using starter = start(`await open(${JSON.stringify(options)}); console.log("open"); process.stdin.resume();`);
  await starter.prints("open");
  await using db = await open(options);
  const first = memberIn(options.dir);
  await starter.stop("SIGKILL");
  assert.deepEqual([await db.increment("n"), memberIn(options.dir)], [1, first]);
  process.kill(first, "SIGTERM");
  await eventually("it exits", () => hasExited(first));
  await eventually("a successor answers", () => db.getKey("n"));
});

test("a member checks passwords after the release that started it was deleted", async () => {
  const options = newOptions();
  const old = await release("1.0.0");
  const modules = path.join(old.project, "node_modules", "keelson", "node_modules");
  rmSync(modules);
  cpSync(path.join(ROOT, "node_modules", "@node-rs"), path.join(modules, "@node-rs"), { recursive: true });
  await using db = await old.open(options);
  rmSync(old.project, { recursive: true });
  await db.auth.addUser("root", "password");
  await db.auth.grantRole("root", "root");
  await db.auth.enable();
  await using signedIn = await open({ ...options, credentials: { user: "root", password: "password" } });
  assert.equal(await signedIn.increment("n"), 1);
});

test("an idle watch survives a shared member's restart after its start revision was compacted", linux, async (t) => {
  logOf(t);
  const options = { ...newOptions(), flags: { "auto-compaction-retention": "10s" } };
  await using db = await open(options);
  const watcher = db.watch("quiet");
  await watcher.ready();
  const next = watcher[Symbol.asyncIterator]().next();
  await db.put("busy", "");
  const { revision } = (await db.put("busy", "")).header;
  await eventually("the history is compacted", async () => {
    await db.put("busy", "");
    await assert.rejects(db.get("busy", { revision }), { code: "out-of-range" });
    return true;
  });
  process.kill(memberIn(options.dir), "SIGKILL");
  await eventually("a write succeeds", () => db.put("quiet", "now"));
  assert.equal((await next).value?.events[0]?.kv.text, "now");
});

test(
  "a newer package version upgrades the shared member, and an older version never downgrades it",
  linux,
  async (t) => {
    logOf(t);
    const options = newOptions();
    const [older, newer] = [await release("1.9.0"), await release("1.10.0")];
    const runsNewer = () => readFileSync(`/proc/${memberIn(options.dir)}/cmdline`, "utf8").includes(newer.project);
    await using first = await older.open(options);
    const lock = await first.lock("held", { ttlSeconds });
    await (await newer.open({ ...options, heapMb: 500 })).stop();
    assert.equal(runsNewer(), false, "other options cause no upgrade");
    await using second = await newer.open(options);
    await using third = await older.open(options);
    await first.ready();
    await second.stop();
    assert.equal(runsNewer(), true);
    process.kill(memberIn(options.dir), "SIGKILL");
    assert.equal((await eventually("it answers", () => third.lockHolder("held")))?.revision, lock.revision);
    assert.equal(runsNewer(), true);
  },
);

test(
  "opening a shared member that is in use rejects a different secret, and warns about different flags",
  linux,
  async (t) => {
    const log = logOf(t);
    const options = { ...newOptions(), name: "a", cluster: await clusterOf("a", "b"), secret: SECRET };
    await using program = start(`await open(${JSON.stringify(options)}); console.log("open"); process.stdin.resume();`);
    await program.prints("open");
    await assert.rejects(open({ ...options, secret: `${SECRET}!` }), /with another `cluster`, `name` or `secret`/);
    const misspelt = { ...options, flags: { "snapshot-cuont": "5" } };
    await (await open(misspelt)).stop();
    assert.match(log(), /keeps the package, `flags`/);
    await program.stop("SIGKILL");
    await eventually("the new flags are applied", () =>
      assert.rejects(
        open(misspelt).then((db) => db.stop()),
        /no flag --snapshot-cuont/,
      ),
    );
    await noneLeftIn(options.dir);
  },
);
