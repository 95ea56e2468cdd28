// Upgrades a member with --initial-cluster-state=auto to a buggy release that can't open an intact store.
import assert from "node:assert/strict";
import { cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { clientOf, createAuto, idsIn, read, write } from "../../support/cluster/auto-cluster.ts";
import { ROOT } from "../../support/repository.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

/** A copy of the program whose decoder of stored keys has a bug. */
function badRelease(): string {
  const checkout = temporaryDirectory();
  for (const name of ["bin", "src", "package.json"])
    cpSync(path.join(ROOT, name), path.join(checkout, name), { recursive: true });
  symlinkSync(path.join(ROOT, "node_modules"), path.join(checkout, "node_modules"));
  const file = path.join(checkout, "src/db/mvcc/key-value.ts");
  const source = readFileSync(file, "utf8");
  const buggySource = source.replaceAll("reader.next()", "reader.key()");
  assert.notEqual(buggySource, source, "the bug could not be injected");
  writeFileSync(file, buggySource);
  return checkout;
}

test("a buggy release that can't open an intact store exits without a repair, and can be rolled back", async () => {
  await using cluster = await createAuto({});
  await cluster.startMembers();
  const [other, member] = [cluster.member(0), cluster.member(2)];
  await using client = clientOf(other);
  const ids = await idsIn(client);
  await write(member, "before");
  await member.stop();

  member.checkout = badRelease();
  member.prefix = ["env", "NODE_DISABLE_COMPILE_CACHE=1"]; // each copy would add its files to the cache
  member.reportsExit = false;
  member.start();
  assert.equal(await member.ended(), 2);
  assert.match(member.log, /cannot open store-1: TypeError: reader\.key is not a function; no damage was found/);
  assert.ok(!readdirSync(path.join(member.dataDir, "member")).includes("reading"), "it doesn't count as a crash");
  await write(other, "meanwhile");

  member.checkout = undefined;
  member.prefix = [];
  await cluster.startMembers([member]);
  assert.deepEqual([await read(member, "before"), await read(member, "meanwhile")], ["1", "1"]);
  assert.deepEqual(await idsIn(client), ids);
  assert.deepEqual(
    readdirSync(member.dataDir).filter((name) => name.startsWith("member.")),
    [],
  );
});
