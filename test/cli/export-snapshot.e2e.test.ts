// `export --rev` and `export --snapshot`, with the history and the backups of Keelson and etcd.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { PRODUCTS } from "../support/cluster/member-process.ts";
import { skipWithout } from "../support/system-programs.ts";
import { startShell } from "./shell.ts";

const FAILED = "\nThe export failed, so this output is incomplete.\n";

for (const product of PRODUCTS) {
  test(`export reads earlier revisions of ${product}`, {
    skip: product === "etcd" && skipWithout("etcd"),
  }, async (t) => {
    const { client, directory, run } = await startShell(product);
    const save = async (file: string) => assert.equal((await run(["snapshot", "save", file])).status, 0);
    const exportFrom = (file: string, ...flags: string[]) => run(["export", "a/", "--snapshot", file, ...flags]);

    await client.put("a/small", "first");
    await save("small.db");
    await client.put(Buffer.from("a/\xff", "latin1"), Buffer.alloc(100_000, 0xfe));
    await client.put("a/leased", "v", { ttlSeconds: 600 });
    await client.put("a0", "outside the prefix");
    const { revision } = (await client.put("a/small", "")).header;
    const original = await run(["export", "a/"]);
    assert.equal(original.stderr, "Exported 2 keys; skipped 1 key with a lease\n");
    await client.delete("a/", { prefix: true });
    await client.compact(revision, { physical: true });
    await save("backup.db");
    const backup = readFileSync(path.join(directory, "backup.db"));

    await t.test("the history and a backup reproduce an earlier export", async () => {
      assert.deepEqual(await run(["export", "a/", `--rev=${revision}`]), original);
      assert.deepEqual(await exportFrom("backup.db", `--rev=${revision}`), original);
      assert.ok(readFileSync(path.join(directory, "backup.db")).equals(backup));
    });

    // etcd stores a bucket this small inside the root page.
    await t.test("a backup with one key is read without asking for a password", async () => {
      assert.equal((await exportFrom("small.db", "--user=root")).stdout, '{"key":"a/small","value":"first"}\n');
    });

    await t.test("export suggests a backup if the revision is compacted", async () => {
      const live = await run(["export", `--rev=${revision - 1}`]);
      assert.match(live.stderr, /compacted; use --snapshot/);
      const saved = await exportFrom("backup.db", `--rev=${revision - 1}`);
      assert.match(saved.stderr, new RegExp(`revisions ${revision} to ${revision + 1}, .* an older backup`));
      assert.deepEqual([live.status, saved.status, live.stdout, saved.stdout], [1, 2, FAILED, FAILED]);
    });

    await t.test("a corrupt or truncated backup prints no record", async () => {
      for (const [bytes, flags, message] of [
        [backup.map((byte) => (byte === 0xfe ? 0 : byte)), [], /checksum is wrong/],
        [backup.subarray(0, -32), [], /no checksum; add --skip-hash-check/],
        [backup.subarray(0, 50_000), ["--skip-hash-check"], /cannot export from corrupt.db: .*page/],
      ] as const) {
        writeFileSync(path.join(directory, "corrupt.db"), bytes);
        const { status, stdout, stderr } = await exportFrom("corrupt.db", `--rev=${revision}`, ...flags);
        assert.match(stderr, message);
        assert.deepEqual([status, stdout], [2, FAILED]);
      }
    });

    await t.test("--skip-hash-check accepts a file without a checksum", async () => {
      writeFileSync(path.join(directory, "db"), backup.subarray(0, -32));
      assert.deepEqual(await exportFrom("db", `--rev=${revision}`, "--skip-hash-check"), original);
    });
  });
}
