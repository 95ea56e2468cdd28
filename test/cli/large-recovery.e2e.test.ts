// Recovers 100,000 deleted keys while another client keeps writing, both to other keys and to the deleted keys.
import assert from "node:assert/strict";
import { test } from "node:test";
import { formatRecord } from "../../src/cli/db/transfer/key-file.ts";
import { startShell } from "./shell.ts";

const KEYS = 100_000;
const keyOf = (n: number) => `config/${String(n).padStart(6, "0")}`;

function recordsOf(values: readonly Buffer[]): string {
  return values.map((value, n) => formatRecord({ key: Buffer.from(keyOf(n)), value })).join("");
}

for (const source of ["the history", "a backup"]) {
  test(`a deleted prefix is recovered from ${source}, and newer values survive`, async (t) => {
    const { client, run } = await startShell();
    const keelson = async (words: readonly string[], input = "") => {
      const { status, stdout, stderr } = await run([...words, "--command-timeout=60s"], input);
      assert.equal(status, 0, stderr);
      return stdout;
    };
    const values = Array.from({ length: KEYS }, (_, n) => Buffer.of(n, n >> 8, n >> 16));
    const original = recordsOf(values);
    await keelson(["import"], original);

    let isDeleted = false;
    let isFinished = false;
    async function keepWriting(): Promise<void> {
      for (let count = 0; !isFinished; count++) {
        await client.put("counter", `${count}`);
        if (!isDeleted || count % 10 !== 0) continue;
        const n = (count * 7919) % KEYS;
        values[n] = Buffer.from(`newer ${count}`);
        await client.put(keyOf(n), values[n]);
      }
    }
    async function deleteAndRecover(): Promise<void> {
      assert.equal(await keelson(["del", "config/", "--prefix"]), `${KEYS}\n`);
      isDeleted = true;
      const deletion = Number(/(\d+) +delete/.exec(await keelson(["history", "config/", "--prefix"]))?.[1]);
      const flags = [`--rev=${deletion - 1}`];
      if (source === "a backup") {
        await keelson(["snapshot", "save", "backup.db"]);
        await client.compact(deletion);
        flags.push("--snapshot=backup.db");
      }
      const exported = await keelson(["export", "config/", ...flags]);
      assert.ok(exported === original, "the export equals the deleted keys");
      const summary = await keelson(["import", "--no-overwrite"], exported);
      assert.match(summary, / 0 updated, 0 unchanged, [1-9]\d* skipped as existing/);
      t.diagnostic(summary.trim());
    }
    const stopWriting = () => {
      isFinished = true;
    };
    await Promise.all([keepWriting(), deleteAndRecover().finally(stopWriting)]);
    assert.ok((await keelson(["export", "config/"])) === recordsOf(values), "every key has its latest value");
  });
}
