// Tests long-running CLI commands, commands that start programs, and error handling, against a Keelson member.
import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { Cable } from "../support/cable.ts";
import { Cluster } from "../support/cluster/cluster.ts";
import { freePorts } from "../support/cluster/ports.ts";
import { KEELSON } from "../support/repository.ts";
import { type Outcome, RunningProgram, runKeelson } from "../support/run-program.ts";
import { postToGateway } from "../support/wire/gateway.ts";

describe("CLI database commands", () => {
  let cluster: Cluster;
  let endpoint: string;

  const environment = (): Readonly<Record<string, string>> => ({ KEELSON_ENDPOINTS: endpoint });
  const run = (words: readonly string[], input: string | Buffer = ""): Promise<Outcome> =>
    runKeelson(words, { env: environment(), input });
  const start = (...words: readonly string[]): RunningProgram =>
    new RunningProgram(KEELSON, words, { env: environment() });
  const ok = async (...words: readonly string[]): Promise<string> => {
    const { status, stdout, stderr } = await run(words);
    assert.deepEqual({ status, stderr }, { status: 0, stderr: "" }, words.join(" "));
    return stdout;
  };

  before(async () => {
    cluster = await Cluster.start({ product: "keelson" });
    endpoint = new URL(cluster.endpoints).host;
  });

  after(() => cluster.stop());

  test("endpoint health warns once of each type of alarm, and still succeeds", async () => {
    for (const memberID of ["7", "8"])
      await postToGateway(cluster.member(0), "maintenance/alarm", { action: "ACTIVATE", memberID, alarm: "NOSPACE" });
    const { status, stdout, stderr } = await run(["endpoint", "health", "--cluster"]);
    await ok("alarm", "disarm");
    assert.equal(status, 0);
    assert.match(stdout, /is healthy/);
    assert.match(stderr, /^keelson: warning: the NOSPACE alarm is active, so puts are refused;.*\n$/);
  });

  test("alarm disarm disarms every alarm, and prints them", async () => {
    await postToGateway(cluster.member(0), "maintenance/alarm", {
      action: "ACTIVATE",
      memberID: "7",
      alarm: "CORRUPT",
    });
    assert.match((await run(["put", "refused", "v"])).stderr, /corrupt cluster/);
    assert.equal(await ok("alarm", "disarm"), "memberID:7 alarm:CORRUPT \n");
    assert.equal(await ok("alarm", "list"), "");
    await ok("put", "accepted", "v");
  });

  test("get filters by revisions, and --stream prints the same keys", async () => {
    const put = async (key: string): Promise<number> =>
      JSON.parse((await run(["put", key, "-w", "json"], "v".repeat(700_000))).stdout).header.revision;
    const [first, second, third] = [await put("f/a"), await put("f/b"), await put("f/a"), await put("f/c")];
    const get = (...flags: readonly string[]) => ok("get", "f/", "--prefix", ...flags);
    assert.equal(await get("--keys-only", `--min-mod-rev=${third}`, `--max-mod-rev=${third}`), "f/a\n\n");
    assert.equal(await get("--keys-only", `--min-create-rev=${first + 1}`, `--max-create-rev=${second}`), "f/b\n\n");
    assert.ok((await get("-w", "json", "--stream")) === (await get("-w", "json")));
    assert.match((await run(["get", "f/", "--stream", "--order=DESCEND"])).stderr, /^Error: sorting and filters/);
  });

  test("watch prints events as they happen, and ends with Ctrl-C", async () => {
    await ok("put", "w/1", "before");
    const watch = start("watch", "w/", "--prefix", "--rev", "1", "--prev-kv");
    await watch.prints("PUT\nw/1\nbefore\n");
    await ok("put", "w/1", "now");
    await ok("del", "w/1");
    await watch.prints("PUT\nw/1\nbefore\nw/1\nnow\nDELETE\nw/1\nnow\nw/1\n\n");
    watch.kill("SIGINT");
    assert.equal(await watch.ended(), 0);
  });

  test("watch says on standard error when its connection is lost, and when it is back", async () => {
    await using cable = await Cable.to(endpoint);
    const watch = start("watch", "cut", "--rev", "1", "--endpoints", cable.endpoint);
    await ok("put", "cut", "1");
    await watch.prints("PUT\ncut\n1\n");
    cable.cut();
    await ok("put", "cut", "2");
    await watch.prints("PUT\ncut\n1\nPUT\ncut\n2\n");
    watch.kill("SIGINT");
    assert.equal(await watch.ended(), 0);
    const lines =
      "watch: interrupted (the connection was lost); reconnecting, no event will be missed\nwatch: resumed\n";
    assert.equal(watch.stderr, lines);
  });

  test("watch runs a program for each event", async () => {
    const script = "echo ran $ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_KEY $ETCD_WATCH_VALUE";
    await ok("put", "exec", "a b");
    const watch = start("watch", "exec", "--rev", "1", "--", "sh", "-c", script);
    await watch.prints('PUT\nexec\na b\nran "PUT" "exec" "a b"\n');
    watch.kill("SIGTERM");
    assert.equal(await watch.ended(), 0);
    const failing = await run(["watch", "exec", "--rev", "1", "--", "false"]);
    assert.deepEqual([failing.status, failing.stderr], [1, "Error: false exited with status 1\n"]);
  });

  test("watch reports the oldest available revision if its start revision is compacted", async () => {
    const { header } = JSON.parse(await ok("put", "compacted", "v", "-w", "json"));
    await ok("compact", String(header.revision));
    const { status, stderr } = await run(["watch", "compacted", "--rev", "1"]);
    assert.equal(status, 1);
    assert.match(stderr, new RegExp(`required revision has been compacted; the oldest .* is ${header.revision}\\)\n$`));
  });

  test("lock holds the lock while a program runs, and exits with the program's status", async () => {
    const script = "echo $ETCD_LOCK_KEY $ETCD_LOCK_REV; exit 7";
    const { status, stdout } = await run(["lock", "l", "--", "sh", "-c", script]);
    assert.equal(status, 7);
    assert.match(stdout, /^l\/[0-9a-f]+ \d+\n$/);
    assert.equal(await ok("get", "l/", "--prefix", "--count-only"), "0\n");
  });

  test("interrupting lock passes the lock to the next waiter", async () => {
    const first = start("lock", "queue");
    await first.prints(/^queue\/[0-9a-f]+\n/);
    const second = start("lock", "queue");
    while ((await ok("get", "queue/", "--prefix", "--count-only")) !== "2\n");
    assert.equal(second.stdout, "");
    first.kill("SIGINT");
    assert.equal(await first.ended(), 0);
    await second.prints(/^queue\/[0-9a-f]+\n/);
    second.kill("SIGTERM");
    assert.equal(await second.ended(), 0);
    assert.equal(await ok("lease", "list"), "found 0 leases\n");
  });

  test("lock terminates its program when the lock is lost", async () => {
    const lock = start("lock", "lost", "--ttl", "2", "--", "sh", "-c", "echo held; exec sleep 600");
    await lock.prints("held");
    const [, lease = ""] = (await ok("lease", "list")).trim().split("\n");
    await ok("lease", "revoke", lease);
    assert.equal(await lock.ended(), 1);
    assert.equal(lock.stderr, "Error: lost the lock: its lease could not be renewed in time\n");
  });

  test("elect leads until Ctrl-C, and elect --listen prints the leader", async () => {
    const listening = start("elect", "-l", "e");
    const leading = start("elect", "e", "host-1");
    await leading.prints(/^e\/[0-9a-f]+\nhost-1\n/);
    await listening.prints(/^e\/[0-9a-f]+\nhost-1\n/);
    leading.kill("SIGINT");
    assert.equal(await leading.ended(), 0);
    listening.kill("SIGINT");
    assert.equal(await listening.ended(), 0);
    assert.equal(await ok("get", "e/", "--prefix", "--count-only"), "0\n");
  });

  test("lease keep-alive fails when the lease is revoked", async () => {
    const lease = /^lease ([0-9a-f]+)/.exec(await ok("lease", "grant", "3"))?.[1] ?? "";
    const alive = start("lease", "keep-alive", lease);
    await alive.prints(`lease ${lease} keepalived with TTL(3)\nlease ${lease} keepalived with TTL(3)\n`);
    await ok("lease", "revoke", lease);
    assert.equal(await alive.ended(), 1);
    assert.equal(alive.stderr, "Error: etcdserver: requested lease not found\n");
  });

  test("snapshot save writes a complete file or no file", async () => {
    const file = path.join(cluster.directory, "saved.db");
    assert.equal(await ok("snapshot", "save", file), `Snapshot saved at ${file}\n`);
    assert.ok(readFileSync(file).length > 32 && !existsSync(`${file}.part`));
    const nowhere = await run(["snapshot", "save", path.join(cluster.directory, "no", "where")]);
    assert.equal(nowhere.status, 1);
    assert.match(nowhere.stderr, /^Error: could not open .*where\.part \(ENOENT/);
  });

  test("the CLI supports table and hex output, values from standard input, and flags before the command", async () => {
    assert.equal((await run(["put", "shown", "-"], "a\u0000b")).status, 0);
    assert.match(await ok("--write-out", "table", "get", "shown"), /│ shown │ "a\\x00b" │/);
    assert.equal(await ok("--hex", "get", "shown", "--print-value-only"), "\\x61\\x00\\x62\n");
    assert.match(await ok("-w", "table", "endpoint", "status"), /│ true {6}│ false {6}│/);
    assert.match(await ok("endpoint", "health", "--cluster"), /is healthy: successfully committed proposal: took = /);
  });

  test("a password from standard input needs no newline, and a missing password is an error", async () => {
    assert.equal((await run(["user", "add", "zed"], "secret")).stdout, "User zed created\n");
    const missing = { status: 2, stdout: "", stderr: "keelson: no password given\n" };
    assert.deepEqual(await run(["user", "add", "root"]), missing);
    assert.deepEqual(await run(["user", "passwd", "zed", "--interactive=false"]), missing);
    assert.deepEqual(await run(["get", "a", "--user", "zed"]), missing);
    const both = await run(["user", "passwd", "zed", "--user", "zed"], "new\nsecret");
    assert.deepEqual(both, { status: 0, stdout: "Password updated\n", stderr: "" });
    const open = start("user", "passwd", "zed");
    open.write("newer\n");
    assert.equal(await open.ended(), 0);
  });

  test("endpoint health treats permission denied as healthy", async () => {
    await ok("user", "add", "root:r");
    await ok("user", "grant-role", "root", "root");
    await ok("user", "add", "ann:secret");
    await ok("auth", "enable");
    try {
      assert.match(await ok("endpoint", "health", "--user", "ann:secret"), /is healthy/);
    } finally {
      await ok("auth", "disable", "--user", "root:r");
    }
  });

  test("an empty new password is rejected, and changes nothing", async () => {
    await ok("user", "add", "eve:secret");
    for (const words of [
      ["add", "nobody:"],
      ["add", "nobody", "--new-user-password="],
      ["add", "nobody"],
      ["passwd", "eve"],
    ]) {
      const { status, stderr } = await run(["user", ...words], "\n");
      assert.deepEqual([status, /the new password is empty; .* --no-password/.test(stderr)], [2, true], stderr);
    }
    assert.doesNotMatch(await ok("user", "list"), /nobody/);
    await ok("user", "add", "nobody:", "--no-password");
  });

  test("a password from standard input may have a byte order mark and CRLF, but must be UTF-8", async () => {
    const utf16 = Buffer.from("\uFEFFgrün\r\n", "utf16le");
    assert.equal((await run(["user", "add", "bob"], "\uFEFFgrün\r\n")).stdout, "User bob created\n");
    await ok("auth", "enable");
    try {
      assert.match(await ok("user", "get", "bob", "--user", "bob:grün"), /^User: bob/);
      assert.match((await run(["user", "get", "bob", "--user", "bob"], utf16)).stderr, /not UTF-8 text; .*iconv/);
    } finally {
      await ok("auth", "disable", "--user", "root:r");
    }
  });

  test("the error for an unreachable member includes its endpoint and the cause", async () => {
    const endpoint = `127.0.0.1:${(await freePorts(1))[0]}`;
    const words = ["--endpoints", endpoint, "--dial-timeout", "1s"];
    const get = await run([...words, "get", "k"]);
    const refused = `no endpoint can be reached; ${endpoint}: connect ECONNREFUSED ${endpoint}`;
    const advice = "start a local cluster with `npm start`, or list the running members in --endpoints";
    assert.deepEqual([get.status, get.stdout, get.stderr], [1, "", `Error: ${refused}; ${advice}\n`]);
    assert.equal((await run([...words, "move-leader", "1"])).stderr, get.stderr);
    const status = await run([...words, "endpoint", "status"]);
    assert.deepEqual(
      [status.status, status.stderr],
      [1, `Failed to get the status of endpoint ${endpoint} (${refused})\n`],
    );
    const health = await run([...words, "endpoint", "health"]);
    assert.match(health.stderr, /is unhealthy: failed to commit proposal: .*\nError: unhealthy cluster\n$/);
  });

  test("lock suggests a fix if the program and its arguments are quoted as one word", async () => {
    assert.match(
      (await run(["lock", "job", "ls -l"])).stderr,
      /^Error: cannot run ls -l: .*; give the program and its/,
    );
  });

  test("connecting to a peer port suggests using the client port", async () => {
    const { stderr } = await run(["get", "k", "--endpoints", cluster.member(0).peerUrl, "--dial-timeout", "1s"]);
    assert.match(stderr, /; this may be a peer port \(2380 by default\) or another service: give a client port/);
  });

  for (const [line, message] of [
    ["get", "missing required argument 'key'"],
    ["get a b --prefix", "with --prefix or --from-key only a key is allowed, no range_end"],
    ["get a --print-value-only -w json", "--print-value-only is for --write-out=simple only"],
    ["get a --endpoints ftp://127.0.0.1:1", /allowed: http:\/\/ and https:\/\/, not ftp:\/\//],
    ["put a b --ignore-value", "--ignore-value cannot be used with a value"],
    ["put a b --lease xyz", /Allowed: an id in hexadecimal/],
    ["lease grant soon", /Allowed: an integer from 0/],
    ["elect e", "give a proposal, or --listen"],
    ["watch a b c", "too many keys: b c; put -- before the program to run"],
    ["member add m --peer-urls here", /Allowed: http:\/\/host:port/],
    ["role grant-permission app constructor k", /Allowed: read, write, readwrite/],
    ["txn", /the transaction is incomplete/],
  ] as const) {
    test(`keelson ${line} prints a one-line usage error and exits with 2`, async () => {
      const { status, stdout, stderr } = await run(line.split(" "));
      assert.deepEqual([status, stdout, stderr.match(/\n/g)?.length], [2, "", 1], stderr);
      if (typeof message === "string") assert.equal(stderr, `keelson: ${message}\n`);
      else assert.match(stderr, message);
    });
  }
});
