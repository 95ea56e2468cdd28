// Short commands in scripts: puts, backups, output that is not read, and suggested commands that are pasted.
import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { Cable } from "../support/cable.ts";
import { freePortPairs } from "../support/cluster/ports.ts";
import { ROOT } from "../support/repository.ts";
import { skipWithout } from "../support/system-programs.ts";
import { startShell } from "./shell.ts";

const shell = await startShell();
const { client, directory, endpoint, run, start } = shell;

async function checkTtl({ client, run }: typeof shell): Promise<void> {
  await client.put("ttl", "old");
  assert.equal((await run(["put", "ttl", "--ttl=600", "--prev-kv"], "new")).stdout, "OK\nttl\nold\n");
  assert.equal((await run(["put", "ttl", "--ttl=900", "--ignore-value"])).stderr, "");
  const { text, lease } = (await client.getKey("ttl")) ?? assert.fail();
  assert.deepEqual([text, (await client.leaseTime(lease)).grantedTtlSeconds], ["new", 900]);
}

test("put --ttl works with etcd", { skip: skipWithout("etcd") }, async () => checkTtl(await startShell("etcd")));

for (const product of ["keelson", "etcd"] as const) {
  const skip = product === "etcd" && skipWithout("etcd");
  test(`history says when ${product} has compacted it`, { skip }, async () => {
    const { client, run } = await startShell(product);
    for (const key of ["a", "b", "b"]) await client.put(key, "1");
    assert.deepEqual(await run(["history", "a"]), { status: 0, stdout: "       2  put     1\n", stderr: "" });
    await run(["compact", "4"]);
    const stderr = "keelson: the history has been compacted, so changes before revision 4 are not shown\n";
    assert.deepEqual(await run(["history", "a"]), { status: 0, stdout: "", stderr });
    assert.deepEqual(await run(["history", "", "--prefix"]), { status: 0, stdout: "       4  put     b  1\n", stderr });
  });
}

describe("commands in a script", { concurrency: 3 }, () => {
  test("put --ttl attaches a lease", () => checkTtl(shell));

  test("txn rejects put --ttl", async () => {
    const { status, stderr } = await run(["txn"], "\nput a b --ttl 5\n\n\n");
    assert.equal(status, 2);
    assert.match(stderr, /--ttl is not supported in a transaction/);
  });

  test("put rejects an empty value only if it comes from standard input", async () => {
    await client.put("emptied", "old");
    for (const rest of [[], ["-"], ["--ttl=60"]]) {
      const { status, stderr } = await run(["put", "emptied", ...rest]);
      assert.deepEqual([status, (await client.getKey("emptied"))?.text], [2, "old"]);
      assert.match(stderr, /^keelson: standard input is empty; .* put KEY ""\n$/);
    }
    assert.equal((await run(["put", "emptied", ""])).stderr, "");
    assert.equal((await client.getKey("emptied"))?.text, "");
  });

  test("del rejects an empty prefix, also in a transaction", async () => {
    await client.put("kept", "1");
    const results = [await run(["del", "", "--prefix"]), await run(["txn"], '\ndel kept\ndel "" --prefix\n\n\n')];
    for (const { status, stderr } of results) {
      assert.equal(status, 2);
      assert.match(stderr, /the prefix is empty; to delete all keys, use del "" --from-key\n$/);
    }
    assert.equal((await client.getKey("kept"))?.text, "1");
  });

  test("an empty prefix grants all keys only if the role already has that permission", async () => {
    const grant = (type: string, flag: string) => run(["role", "grant-permission", "wide", type, "", flag]);
    await client.auth.addRole("wide");
    const { status, stderr } = await grant("read", "--prefix");
    assert.deepEqual([status, await client.auth.role("wide")], [2, []]);
    assert.match(stderr, /the prefix is empty; to grant all keys, use "" --from-key\n$/);
    assert.equal((await grant("read", "--from-key")).status, 0);
    assert.equal((await grant("read", "--prefix")).status, 0);
    assert.equal((await grant("readwrite", "--prefix")).status, 2);
  });

  test("import rejects the output of a failed export, but not of an empty one", async () => {
    for (const flag of ["--rev=999999", "--rev=", "--snapshot=missing.db", "--data-dir=missing"]) {
      const { status, stderr } = await run(["import"], (await run(["export", flag])).stdout);
      assert.equal(status, 2, flag);
      assert.match(stderr, /it is the output of an export that failed\n$/);
    }
    assert.deepEqual([(await run(["export", "none/"])).stdout, (await run(["import"], "")).status], ["", 0]);
  });

  test("import rejects the output of an export that is killed between two requests", async () => {
    const value = "x".repeat(70_000);
    await Promise.all(Array.from({ length: 200 }, (_, at) => client.put(`killed/${at}`, value)));
    await using cable = await Cable.to(endpoint);
    const command = start(["export", "killed/", `--endpoints=${cable.endpoint}`]);
    await command.prints(value);
    cable.hold();
    await command.stop("SIGKILL");
    assert.equal((await run(["import"], command.stdout)).status, 2);
  });

  test("a misspelled variable stops a command, unless its flag is given", async () => {
    await client.put("elsewhere", "1");
    const env = { KEELSON_ENDPOINT: "staging:2379" };
    assert.equal(await start(["del", "elsewhere"], { env }).ended(), 2);
    assert.equal((await client.getKey("elsewhere"))?.text, "1");
    assert.equal(await start([`--endpoints=${endpoint}`, "del", "elsewhere"], { env }).ended(), 0);
  });

  test("a warning that cannot be delivered doesn't fail a command", async () => {
    const unread = start(["get", "empty"], { env: { ETCDCTL_CA_FILE: "ignored" } });
    unread.closePipe("stderr");
    assert.equal(await unread.ended(), 0);
  });

  test("snapshot save chooses a working endpoint and names it", async () => {
    await using silent = await Cable.to(endpoint);
    silent.hold();
    assert.deepEqual(await run(["snapshot", "save", "a.db", `--endpoints=${silent.endpoint},${endpoint}`]), {
      status: 0,
      stdout: "Snapshot saved at a.db\n",
      stderr: `keelson: saving the snapshot from ${endpoint}\n`,
    });
    const failed = await run(["snapshot", "save", "b.db", `--endpoints=${silent.endpoint},${silent.endpoint}`]);
    assert.equal(failed.status, 1);
    assert.match(failed.stderr, /^Error: no endpoint passed a linearizable read: /);
  });

  test("an offline backup into a missing directory is an ordinary failure", async () => {
    assert.equal((await run(["snapshot", "save", "missing", "--keep=1", "--data-dir=stopped"])).status, 1);
  });

  for (const line of ["defrag", "endpoint health"]) {
    test(`a closed pipe doesn't hide a failure of ${line}`, async () => {
      await using silent = await Cable.to(endpoint);
      silent.hold();
      const command = start([...line.split(" "), `--endpoints=${endpoint},${silent.endpoint}`]);
      command.closePipe();
      assert.equal(await command.ended(), 1);
    });
  }

  test("snapshot save finishes after a closed pipe, and still deletes older snapshots", async () => {
    mkdirSync(path.join(directory, "series"));
    const older = "snapshot-20200101T000000Z.db";
    assert.equal((await run(["snapshot", "save", `series/${older}`])).status, 0);
    const save = start(["snapshot", "save", "series", "--keep=1"]);
    save.closePipe();
    assert.equal(await save.ended(), 0, save.stderr);
    const files = readdirSync(path.join(directory, "series"));
    assert.equal(files.length, 1);
    assert.notEqual(files[0], older);
  });

  test("a closed pipe doesn't hide the verdict of check on a later file", async () => {
    const valid = path.join(ROOT, "examples/history.edn");
    const stale = `{:process 0, :type :invoke, :f :write, :value 1}
      {:process 0, :type :ok, :f :write, :value 1}
      {:process 0, :type :invoke, :f :read, :value nil}
      {:process 0, :type :ok, :f :read, :value nil}`;
    writeFileSync(path.join(directory, "stale.edn"), stale);
    const check = start(["check", valid, "stale.edn"]);
    check.closePipe();
    assert.deepEqual([await check.ended(), check.stderr], [1, ""]);
  });

  for (const line of ["course steps", "course simple-1", "course run simple-1"]) {
    test(`a closed pipe doesn't let a failing replica pass ${line}`, async () => {
      const command = start([...line.split(" "), "--replica=false"]);
      command.closePipe();
      assert.ok([1, 141].includes((await command.ended()) ?? 0), command.stderr);
    });
  }

  test("a closed pipe doesn't hide that cert show cannot read a later file", async () => {
    await run(["cert", "ca", "--dir=shown"]);
    const command = start(["cert", "show", "shown/ca.crt", "shown/ca.crt", "shown/missing.crt"]);
    command.closePipe();
    assert.equal(await command.ended(), 2);
  });

  test("a closed pipe doesn't hide that dev --once cannot start", async () => {
    const ports = `--ports=${(await freePortPairs(3)).join()}`;
    const command = start(["dev", "--once", "--data-dir=unstartable", ports, "--", "--no-such-flag"]);
    command.closePipe();
    assert.equal(await command.ended(), 1, command.stderr);
  });

  test("dev creates no cluster beside restored data, but starts an existing one with a warning", async () => {
    const ports = `--ports=${(await freePortPairs(3)).join()}`;
    const dev = (name: string) => run(["dev", "--once", `--data-dir=${name}`, ports, "--", "--election-timeout=500"]);
    await run(["snapshot", "save", "dev.db"]);
    assert.equal((await dev("existing")).status, 0);
    for (const [name, expected] of Object.entries({ restored: 2, existing: 0 })) {
      assert.equal((await run(["snapshot", "restore", "dev.db", `--data-dir=${name}`])).status, 0);
      const { status, stderr } = await dev(name);
      assert.match(stderr, /holds the data of a restored .* run it with keelson serve --data-dir/);
      assert.equal(status, expected);
    }
    assert.ok(!existsSync(path.join(directory, "restored/m1")));
  });

  test("txn runs although its prompts meet a closed pipe", async () => {
    const command = start(["txn", "--interactive"]);
    command.closePipe();
    command.write("\nput prompted 1\n\n\n");
    assert.deepEqual([await command.ended(), (await client.getKey("prompted"))?.text], [0, "1"]);
  });

  test("the commands that cert suggests work when pasted", async () => {
    for (const words of [["client", "ann"], ["ca"]]) {
      const { stderr } = await run(["cert", ...words, "--dir=my certs"]);
      const pasted = start(["-c", /`(.*)`/.exec(stderr)?.[1] ?? assert.fail(stderr)], { program: "sh" });
      assert.equal(await pasted.ended(), 0, pasted.output);
    }
    assert.ok(existsSync(path.join(directory, "my certs/ca.crt")));
  });

  test("the replay command of a trace repeats --replicas", async () => {
    await run(["simulate", "--seed=1", "--replicas=1", "--trace=t.jsonl"]);
    const [head = ""] = readFileSync(path.join(directory, "t.jsonl"), "utf8").split("\n", 1);
    assert.match(JSON.parse(head).replay, /--seed 1 --replicas 1$/);
  });
});

test("auth apply finishes after a closed pipe", async () => {
  writeFileSync(path.join(directory, "users.yaml"), "users:\n  root: { passwordEnv: PASSWORD, roles: [root] }\n");
  const apply = start(["auth", "apply", "users.yaml"], { env: { PASSWORD: "secret" } });
  apply.closePipe();
  assert.equal(await apply.ended(), 0, apply.stderr);
  await assert.rejects(client.get("a"), /user name is empty/);
});
