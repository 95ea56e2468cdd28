// `export` and `import` against Keelson and etcd, whose request limits are set below the defaults.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { after, before, describe, test } from "node:test";
import { Importer } from "../../src/cli/db/transfer/importer.ts";
import { parseKeyFile } from "../../src/cli/db/transfer/key-file.ts";
import { Client } from "../../src/client/index.ts";
import { connectionOf } from "../../src/client/internal/index.ts";
import { Cable } from "../support/cable.ts";
import { Cluster } from "../support/cluster/cluster.ts";
import { PRODUCTS } from "../support/cluster/member-process.ts";
import { KEELSON } from "../support/repository.ts";
import { killOnExit, RunningProgram, runKeelson, runProgram } from "../support/run-program.ts";
import { skipWithout } from "../support/system-programs.ts";

/** Returns sorted JSON Lines with the keys PREFIX1000, PREFIX1001, and so on. */
function records(prefix: string, count: number, value = "v"): string {
  return Array.from({ length: count }, (_, n) => `{"key":"${prefix}${1000 + n}","value":"${value}"}\n`).join("");
}

for (const product of PRODUCTS) {
  describe(product, { skip: product === "etcd" && skipWithout("etcd", "etcdctl") }, () => {
    let cluster: Cluster;
    let client: Client;
    const flags = (endpoints = cluster.endpoints) => [
      `--endpoints=${endpoints}`,
      "--dial-timeout=60s",
      "--command-timeout=60s",
    ];
    const run = (words: readonly string[], input: string | Buffer = "") =>
      runKeelson([...words, ...flags()], { input });
    const countKeys = async (prefix: string) => (await client.get(prefix, { prefix: true, countOnly: true })).count;

    before(async () => {
      cluster = await Cluster.start({ product, flags: ["--max-txn-ops=20", "--max-request-bytes=200000"] });
      client = new Client({ endpoints: cluster.endpoints, requestTimeoutMs: 60_000 });
    });
    after(async () => {
      client.close();
      await cluster.stop();
    });

    /** Starts an export of a/, and waits for its first output. The export then blocks until the test reads. */
    async function blockedExport() {
      const child = spawn(KEELSON, ["export", "a/", ...flags()]);
      killOnExit(child);
      const outcome = Promise.all([text(child.stderr), once(child, "exit")]);
      await once(child.stdout, "readable");
      return { child, ended: outcome.then(([stderr]) => ({ stderr, status: child.exitCode })) };
    }

    /** Imports 400 keys, and calls `disturb` while the batch with the 201st value is on its way to the server. */
    async function disturbedImport(prefix: string, disturb: (program: RunningProgram, cable: Cable) => void) {
      await using cable = await Cable.to(new URL(cluster.endpoints).host);
      const input = records(prefix, 400, "regular").replace('1200","value":"regular', '1200","value":"trigger');
      await using program = new RunningProgram(KEELSON, ["import", ...flags(cable.endpoint)], { input });
      cable.tap = (near) =>
        near.on("data", (bytes) => {
          if (bytes.includes("trigger")) disturb(program, cable);
        });
      return { status: await program.ended(), stderr: program.stderr, input };
    }

    test("an export reproduces the imported file at one revision, without leased keys", async () => {
      const binary = '{"key_base64":"YS//","value_base64":"AP8="}\n';
      const input = records("a/large", 20, "x".repeat(150_000)) + records("a/small", 300, "") + binary;
      assert.match((await run(["import", "-"], input)).stdout, /^321 created/);
      await client.put("a/ttl", "v", { ttlSeconds: 600 });
      const { child, ended } = await blockedExport();
      await client.put("a/small1299", "later");
      assert.ok((await text(child.stdout)) === input);
      assert.deepEqual(await ended, { status: 0, stderr: "Exported 321 keys; skipped 1 key with a lease\n" });
    });

    test("an export fails if its revision is compacted", async () => {
      const { child, ended } = await blockedExport();
      await client.compact((await client.put("other", "")).header.revision);
      await text(child.stdout);
      assert.match((await ended).stderr, /incomplete.*compacted/s);
      assert.equal(child.exitCode, 1);
    });

    test("import skips a key that gets a lease between the comparison and the write", async () => {
      const importer = new Importer(connectionOf(client), parseKeyFile(records("b/", 9)), new AbortController().signal);
      await importer.plan();
      await client.put("b/1003", "held", { ttlSeconds: 600 });
      await importer.write();
      assert.deepEqual(importer.counts(), {
        created: 8,
        updated: 0,
        unchanged: 0,
        leasedInInput: 0,
        leasedInTarget: 1,
      });
      assert.equal((await client.getKey("b/1003"))?.text, "held");
      assert.equal(await countKeys("b/"), 9);
    });

    test("without overwriting, keys that are written before or during the import keep their values", async () => {
      await client.put("n/1000", "before");
      const { signal } = new AbortController();
      const importer = new Importer(connectionOf(client), parseKeyFile(records("n/", 4)), signal, { overwrite: false });
      await importer.plan();
      await client.put("n/1002", "during");
      await importer.write();
      assert.partialDeepStrictEqual(importer.counts(), { created: 2, updated: 0, existing: 2 });
      const { kvs } = await client.get("n/", { prefix: true });
      assert.deepEqual(
        kvs.map((kv) => kv.text),
        ["before", "v", "during", "v"],
      );
    });

    test("import detects an oversized value before the first write", async () => {
      const { status, stderr } = await run(["import"], records("c/", 50) + records("c/z", 1, "x".repeat(300_000)));
      assert.match(stderr, /with 0 keys written.*\(line 51\).*--max-request-bytes/s);
      assert.deepEqual([status, await countKeys("c/")], [1, 0]);
    });

    if (product === "etcd") {
      test("import reads etcdctl's output", async () => {
        const { stdout } = await runProgram("etcdctl", ["get", "a/", "--prefix", "-w", "json", ...flags()]);
        assert.match((await run(["import"], stdout)).stdout, /321 unchanged, 1 skipped with a lease \(1 in the input/);
      });
      return;
    }

    test("an export succeeds if its pipe is closed, but not if it is interrupted or its file is full", async () => {
      const closed = await blockedExport();
      closed.child.stdout.destroy();
      assert.deepEqual(await closed.ended, { status: 0, stderr: "" });
      const interrupted = await blockedExport();
      interrupted.child.kill("SIGINT");
      assert.notEqual((await interrupted.ended).status, 0);
      const words = ["-c", 'ulimit -f 100; exec "$@" > out', "sh", KEELSON, "export", "a/large1000", ...flags()];
      const full = await runProgram("sh", words, { cwd: cluster.directory });
      assert.match(full.stderr, /incomplete.*EFBIG/s);
      assert.equal(full.status, 1);
    });

    test("a dry run and invalid input write nothing, and an import writes only the differences", async () => {
      await client.put("d/1000", "v");
      await client.put("d/1001", "old");
      const { header } = await client.put("d/1002", "held", { ttlSeconds: 600 });
      const input = Buffer.from(`\ufeff${records("d/", 4).replaceAll("\n", "\r\n\r\n")}`);
      assert.match((await run(["import", "--dry-run"], input)).stdout, /^update d\/1001\ncreate d\/1003\nDry run/);
      const invalid = await run(["import"], `${records("d/", 200)}{`);
      assert.match(invalid.stderr, /standard input: line 201: not JSON/);
      assert.deepEqual([invalid.status, (await client.get("d/")).header.revision], [2, header.revision]);
      const counts = JSON.parse((await run(["import", "-w", "json"], input)).stdout);
      assert.deepEqual(counts, { created: 1, updated: 1, unchanged: 1, leasedInInput: 0, leasedInTarget: 1 });
      const { kvs } = await client.get("d/", { prefix: true });
      assert.deepEqual(
        kvs.map((kv) => `${kv.text} ${kv.version}`),
        ["v 1", "v 2", "held 1", "v 1"],
      );
    });

    test("etcdctl's output without any value creates empty keys, but erases no value", async () => {
      const response = (...keys: string[]) => JSON.stringify({ kvs: keys.map((key) => ({ key: btoa(key) })) });
      const created = await run(["import"], response("empty/a"));
      assert.deepEqual([created.status, (await client.getKey("empty/a"))?.text], [0, ""]);
      assert.match(created.stderr, /warning: .*--keys-only/);
      await client.put("empty/c", "kept");
      const rejected = await run(["import"], response("empty/a", "empty/b", "empty/c"));
      assert.match(rejected.stderr, /would erase the value of "empty\/c" \(line 1\)/);
      assert.deepEqual([rejected.status, await countKeys("empty/")], [2, 2]);
    });

    test("an import from Consul warns about non-zero flags", async () => {
      const input = JSON.stringify([0, 42].map((flags) => ({ key: `consul/${flags}`, flags, value: btoa("true") })));
      assert.match((await run(["import"], input)).stderr, /warning: .*dropped from 1 key, starting with "consul\/42"/);
      assert.equal((await client.getKey("consul/42"))?.text, "true");
    });

    test("a Consul file without flags is imported as text with a warning, which a dry run prints too", async () => {
      const input = JSON.stringify([{ key: "flagless", value: btoa("5432") }]);
      for (const words of [["import", "--dry-run"], ["import"]])
        assert.match((await run(words, input)).stderr, /warning: .*look like base64.*add "flags": 0/);
      assert.equal((await client.getKey("flagless"))?.text, btoa("5432"));
    });

    test("an import finishes after its output pipes are closed", async () => {
      await using program = new RunningProgram(KEELSON, ["import", ...flags()], { input: records("pipe/", 100) });
      program.closePipe("stdout");
      program.closePipe("stderr");
      assert.deepEqual([await program.ended(), await countKeys("pipe/")], [0, 100]);
    });

    for (const signal of ["SIGINT", "SIGTERM"] as const) {
      test(`after ${signal}, an import reports exactly what it wrote`, async () => {
        const { status, stderr } = await disturbedImport(signal, (program) => program.kill(signal));
        assert.match(stderr, new RegExp(`with ${await countKeys(signal)} keys written.*interrupted`, "s"));
        assert.equal(status, 1);
      });
    }

    test("a batch without a response is indeterminate, and a second import completes the first", async () => {
      const { status, stderr, input } = await disturbedImport("f/", (_, cable) => cable.cut());
      assert.match(stderr, /192 keys written, up to "f\/1191" \(line 192\)\. The next batch is indeterminate/);
      assert.equal(status, 1);
      assert.deepEqual([(await run(["import"], input)).status, await countKeys("f/")], [0, 400]);
    });

    test("export and import need permission only for the keys involved", async () => {
      for (const name of ["root", "app"]) {
        await client.auth.addUser(name, "secret");
        await client.auth.addRole(name);
        await client.auth.grantRole(name, name);
      }
      for (const prefix of ["g/", "i/"]) await client.auth.grant("app", "readwrite", prefix, { prefix: true });
      await client.auth.enable();
      const input = records("g/", 40) + records("i/", 1);
      const denied = await run(["import", "--user=app:secret"], input + records("h/", 1));
      assert.match(denied.stderr, /with 0 keys written.*permission denied/s);
      assert.match((await run(["import", "--user=app"], `secret\n${input}`)).stdout, /41 created/);
      assert.equal((await run(["export", "g/", "--user=app:secret"])).stdout, records("g/", 40));
    });
  });
}
