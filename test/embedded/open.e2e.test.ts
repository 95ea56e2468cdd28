// Tests keelson/embedded with real processes: a member's lifecycle, failures and cleanup.
import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdirSync, readdirSync, readFileSync, readlinkSync, realpathSync, statSync } from "node:fs";
import { createServer } from "node:net";
import path from "node:path";
import { test } from "node:test";
import { lockDirectory } from "../../src/db/adapters/files/index.ts";
import type * as embedded from "../../src/embedded/index.ts";
import { createAuthority, issueCertificate } from "../../src/server/certificates/index.ts";
import { freePorts, portOf } from "../support/cluster/ports.ts";
import { eventually } from "../support/eventually.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { Client, clusterOf, IndeterminateError, linux, logOf, open, SECRET, start } from "./programs.ts";
import { childrenOf, hasExited } from "./project.ts";

/** Returns the PID of a process's only member. Defaults to the test process. */
function memberOf(pid: number | undefined = process.pid): number {
  const [member, ...others] = childrenOf(pid);
  assert.ok(member !== undefined && others.length === 0);
  return member;
}

function dataDirectoryOf(member: number): string {
  return /--data-dir=([^\0]*)/.exec(readFileSync(`/proc/${member}/cmdline`, "utf8"))?.[1] ?? assert.fail();
}

/** The rows of /proc/net/tcp that belong to a process. Throws if it closes a descriptor meanwhile. */
function tcpSocketsOf(pid: number): string[] {
  const targets = readdirSync(`/proc/${pid}/fd`).map((fd) => readlinkSync(`/proc/${pid}/fd/${fd}`));
  const rows = ["/proc/net/tcp", "/proc/net/tcp6"]
    .filter(existsSync)
    .flatMap((file) => readFileSync(file, "utf8").split("\n"));
  return rows.filter((row) => targets.includes(`socket:[${row.trim().split(/\s+/)[9]}]`));
}

test("a single embedded member opens no port, persists its data, and allows one process at a time", linux, async () => {
  const dir = temporaryDirectory();
  {
    await using db = await open({ dir });
    assert.ok(db instanceof Client);
    await db.put("greeting", "hello");
    const member = memberOf();
    assert.deepEqual(await eventually("the member's file descriptors are stable", () => tcpSocketsOf(member)), []);
    const secondMs = performance.now();
    await assert.rejects(open({ dir }), {
      message: `the embedded member cannot start: \`dir\` ${dir}: the data directory ${dir}/member is in use by process ${member}; to share a directory, every process must open it with \`shared: true\``,
    });
    assert.ok(performance.now() - secondMs >= 2000, "open waited for the previous member to shut down");
    assert.equal(memberOf(), member);
  }
  assert.deepEqual(childrenOf(process.pid), []);

  // With these settings, a member that waited for an earlier leader would need 40 s.
  const slow = { "heartbeat-interval": "10000", "election-timeout": "50000" };
  const beganMs = performance.now();
  const db = await open({ dir, flags: slow });
  assert.ok(performance.now() - beganMs < 40_000);
  assert.equal((await db.getKey("greeting"))?.text, "hello");
  await Promise.all([db.stop(), db.stop()]);
  assert.equal(db.failed.aborted, false);
  await assert.rejects(db.ready(), /was stopped/);
  await assert.rejects(db.get("greeting"), { code: "cancelled" });
});

test("open rejects a directory that a server has locked, with the exact path and advice", async (t) => {
  const dir = path.join(realpathSync(temporaryDirectory()), "preview--name", "my --name");
  const lock = await lockDirectory(path.join(dir, "member"));
  t.after(() => lock.release());
  await assert.rejects(open({ dir }), {
    message: `the embedded member cannot start: \`dir\` ${dir}: the data directory ${dir}/member is in use by process ${process.pid}; to share a directory, every process must open it with \`shared: true\``,
  });
});

test("killing the embedded member aborts `failed` and fails every call", linux, async (t) => {
  const log = logOf(t);
  await using db = await open();
  const member = memberOf();
  const directory = dataDirectoryOf(member);
  const held = await db.lock("held");
  const waiter = assert.rejects(db.lock("held"));
  await eventually("the waiter is queued", async () => (await db.get("held", { prefix: true })).count === 2);
  const closed = { code: "cancelled", message: "the client is closed: the embedded member was killed by SIGKILL" };
  const watcher = db.watch("a");
  await watcher.ready();
  const watching = assert.rejects(watcher[Symbol.asyncIterator]().next(), closed);
  process.kill(member, "SIGSTOP");
  const write = assert.rejects(db.put("a", "b"), IndeterminateError);
  await new Promise(setImmediate);
  process.kill(member, "SIGKILL");
  await Promise.all([write, waiter, watching, eventually("it fails", () => db.failed.aborted)]);

  assert.equal(db.failed.reason.message, "the embedded member was killed by SIGKILL");
  assert.match(log(), /^keelson: the embedded member was killed by SIGKILL$/m);
  assert.equal(held.lost.aborted, true);
  await assert.rejects(db.ready(), db.failed.reason);
  await assert.rejects(db.get("a"), closed);
  await assert.rejects(db.lock("other"), closed);
  await assert.rejects(db.once("job", assert.fail.bind(undefined, "it has run")), closed);
  assert.equal(existsSync(directory), false);
});

test("`stop` kills a member that hangs", linux, async (t) => {
  logOf(t);
  const db = await open();
  process.kill(memberOf(), "SIGSTOP");
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const stopped = db.stop();
  t.mock.timers.tick(10_000);
  await stopped;
  assert.match(db.failed.reason.message, /was killed by SIGKILL/);
  assert.deepEqual(childrenOf(process.pid), []);
});

test("a failed open rejects with a one-line error and leaves no process", linux, async () => {
  await using server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const cluster = { a: `127.0.0.1:${portOf(server)}` };
  const cases: readonly [embedded.OpenOptions, RegExp][] = [
    [{ flags: { "snapshot-cuont": "5" } }, /there is no flag --snapshot-cuont.*--snapshot-count/],
    [{ name: "a", cluster }, /start: cannot listen on .* the address is already in use$/],
    [{ name: "a", cluster, secret: "short" }, /`secret`: .* at least 32 characters/],
  ];
  await Promise.all(
    cases.map(([options, reason]) =>
      assert.rejects(open(options), ({ message }: Error) => {
        assert.match(message, /^the embedded member cannot start: .*$/);
        assert.match(message, reason);
        return true;
      }),
    ),
  );
  assert.deepEqual(childrenOf(process.pid), []);
});

test(
  "embedded members form a cluster with TLS and a secret, and expose neither the key nor the secret",
  linux,
  async (t) => {
    const log = logOf(t);
    const cluster = await clusterOf("a", "b");
    const authority = await createAuthority();
    const tls = {
      ...(await issueCertificate(authority, { name: "member", hosts: ["127.0.0.1"] })),
      ca: authority.cert,
    };
    const options = { cluster, tls: { ca: tls.ca, cert: tls.cert, key: Buffer.from(tls.key) }, secret: SECRET };
    const dir = temporaryDirectory();
    await using a = await open({ ...options, name: "a", dir });
    const member = memberOf();
    const directory = path.join(dir, "run");
    await eventually("it has a peer port", () => tcpSocketsOf(member).length > 0);
    assert.equal(statSync(directory).mode & 0o777, 0o700);
    assert.deepEqual(readdirSync(directory), ["client.sock", "lock.db"]);
    for (const file of ["cmdline", "environ"])
      assert.doesNotMatch(readFileSync(`/proc/${member}/${file}`, "utf8"), /thirty-two|PRIVATE KEY/);
    await assert.rejects(a.ready({ signal: AbortSignal.timeout(1) }), { name: "TimeoutError" });

    await using b = await open({ ...options, name: "b" });
    await Promise.all([a.ready(), b.ready()]);
    await eventually("a write succeeds", () => a.put("greeting", "hello"));
    assert.equal((await b.getKey("greeting"))?.text, "hello");
    const urls = (await b.cluster.members()).flatMap(({ peerUrls }) => peerUrls);
    assert.deepEqual(urls.sort(), [`https://${cluster["a"]}`, `https://${cluster["b"]}`].sort());

    await eventually("a knows b", async () => (await a.cluster.members()).every(({ name }) => name !== ""));
    await b.stop();
    await eventually("a warning names b", () => /to peer "b" \([0-9a-f]+\): /.test(log()));
    await eventually("`ready` waits for a leader again", () =>
      a.ready({ signal: AbortSignal.timeout(10) }).then(
        () => false,
        () => true,
      ),
    );
    {
      // The data of b was temporary, and a alone has no quorum to replace it.
      await using _empty = await open({ ...options, name: "b" });
      await eventually("b says why it waits", () =>
        log().includes("the cluster has no leader that this member can reach"),
      );
    }

    const waiting = assert.rejects(a.ready(), /was stopped/);
    await Promise.all([a.stop(), waiting]);
    await assert.rejects(
      open({ dir }),
      /holds a member of the cluster https:.*; open it with its `name` and `cluster`$/,
    );
    await assert.rejects(open({ ...options, name: "b", dir }), /holds the member at https:.*, not "b"/);
  },
);

test("without a secret, an embedded member that has lost its data cannot rejoin", async (t) => {
  logOf(t);
  const cluster = await clusterOf("a", "b");
  await using a = await open({ cluster, name: "a" });
  const startEmpty = async (): Promise<void> => {
    await using b = await open({ cluster, name: "b" });
    await b.ready();
    await eventually("a knows b", async () => (await a.cluster.members()).every(({ name }) => name !== ""));
  };
  await startEmpty();
  await assert.rejects(startEmpty(), /cannot start: member \w+ has already been bootstrapped/);
});

test("a member that is stopping doesn't warn that its peers are gone", linux, async (t) => {
  const log = logOf(t);
  const cluster = await clusterOf("a", "b");
  await using a = await open({ cluster, name: "a", flags: { "log-level": "info" } });
  const member = memberOf();
  await using b = await open({ cluster, name: "b" });
  await Promise.all([a.ready(), b.ready()]);
  await eventually("a is connected", () => log().includes("connected to peer"));
  const before = log().length;
  process.kill(member, "SIGSTOP"); // so that member a sees b disconnect before its own stop request
  await b.stop();
  const stopped = a.stop();
  process.kill(member, "SIGCONT");
  await stopped;
  assert.doesNotMatch(log().slice(before), /WARN +lost the connection/);
});

test("an embedded member that is removed from its cluster fails with its last log line", async (t) => {
  logOf(t);
  const options = { cluster: await clusterOf("a", "b"), flags: { "strict-reconfig-check": "false" } };
  await using a = await open({ ...options, name: "a" });
  await using b = await open({ ...options, name: "b" });
  await Promise.all([a.ready(), b.ready()]);
  const { memberId } = (await b.maintenance.status()).header;
  await eventually("b fails", async () => {
    await a.cluster.remove(memberId).catch(() => undefined); // an election may interrupt it
    return b.failed.aborted;
  });
  assert.match(b.failed.reason.message, /^the embedded member exited with status 0: .* removed from the cluster/);
});

test("open authenticates with `credentials`, and rejects a single-member directory for a larger cluster", async (t) => {
  logOf(t);
  const dir = temporaryDirectory();
  const [port] = await freePorts(1);
  const flags = { "bcrypt-cost": "4", "listen-client-urls": `http://127.0.0.1:${port}` };
  {
    await using db = await open({ dir, flags, credentials: { user: "root", password: "open sesame" } });
    await db.auth.addUser("root", { password: "open sesame" });
    await db.auth.grantRole("root", "root");
    await db.auth.enable();
    await db.put("greeting", "hello");
    assert.deepEqual((await db.cluster.members())[0]?.clientUrls, [`http://127.0.0.1:${port}`]);
    await using stranger = new Client({ endpoints: [`127.0.0.1:${port}`] });
    await assert.rejects(stranger.get("greeting"), /user name is empty/);
  }
  await assert.rejects(open({ dir, name: "a", cluster: await clusterOf("a", "b") }), /holds a single-member cluster/);
});

test("an application that never calls `stop` still exits, and so does its member", linux, async () => {
  await using program = start(`const db = await open();
    await db.put("a", "b");
    console.log("written");
    await new Promise((resolve) => process.stdin.once("data", resolve));
    process.stdin.destroy();`);
  await program.prints("written");
  const member = memberOf(program.pid);
  program.write("\n");
  assert.equal(await program.ended(), 0);
  await eventually("the member exits", () => hasExited(member));
  assert.deepEqual(readdirSync(program.temporary), []);
});

const MOMENTS: Readonly<Record<string, (cluster: string) => string>> = {
  "while its member starts": () => 'void open(); console.log("now");',
  "while its member waits for peers": (cluster) =>
    `await open({ name: "a", cluster: ${cluster}, secret: "${SECRET}" }); console.log("now");`,
  "while its member is serving": () => 'const db = await open(); await db.lock("held"); console.log("now");',
};

for (const [moment, codeFor] of Object.entries(MOMENTS)) {
  test(`kill -9 of an application ${moment} leaves no member or temporary file`, linux, async () => {
    await using program = start(`${codeFor(JSON.stringify(await clusterOf("a", "b")))} process.stdin.resume();`);
    await program.prints("now");
    const member = memberOf(program.pid);
    await program.stop("SIGKILL");
    await eventually("the member exits", () => hasExited(member));
    assert.deepEqual(readdirSync(program.temporary), []);
  });
}

test(
  "an embedded member ignores signals, and does not inherit the application's Node or etcd settings",
  linux,
  async () => {
    const temporary = path.join(temporaryDirectory(), `with a space and ${"x".repeat(100)}`);
    mkdirSync(temporary);
    const env = { TMPDIR: temporary, NODE_OPTIONS: "--no-deprecation", ETCD_NAME: "other", NOTIFY_SOCKET: "/none" };
    await using program = start(
      `await using db = await open({ heapMb: 200 });
    console.log("open");
    await new Promise((resolve) => process.stdin.once("data", resolve));
    process.stdin.destroy();
    await db.put("a", "b");
    console.log((await db.cluster.members())[0].name);`,
      env,
    );
    await program.prints("open");
    const member = memberOf(program.pid);
    assert.doesNotMatch(readFileSync(`/proc/${member}/environ`, "utf8"), /NODE_OPTIONS|ETCD_NAME|NOTIFY_SOCKET/);
    assert.match(readFileSync(`/proc/${member}/cmdline`, "utf8"), /--max-old-space-size=200\0/);
    for (const signal of ["SIGTERM", "SIGINT", "SIGUSR1", "SIGUSR2"]) process.kill(member, signal);
    program.write("\n");
    assert.equal(await program.ended(), 0, program.output);
    assert.equal(program.stdout, "open\ndefault\n");
    assert.doesNotMatch(program.stderr, /Debugger|inspector/);
    assert.ok(hasExited(member));
  },
);

test("concurrent stop calls complete a pending lock release and a pending once record", async () => {
  const dir = temporaryDirectory();
  await using db = await open({ dir });
  const lock = await db.lock("lock");
  const stop = () => Promise.allSettled([lock.release(), db.stop(), db.stop()]);
  await Promise.allSettled([db.once("job", () => void setImmediate(stop), { ifInterrupted: "rerun" })]);
  await db.stop();
  await using again = await open({ dir });
  assert.deepEqual([await again.lockHolder("lock"), (await again.get("job")).count], [undefined, 1]);
});
