// Kills a process while it writes to an lmdb engine. Flushed commits must survive, and every commit must be atomic.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import path from "node:path";
import test from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Prng } from "../../../src/base/index.ts";
import { DiskEngine } from "../../../src/db/adapters/index.ts";
import { LMDB } from "../../../src/db/adapters/lmdb/lmdb-format.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

const seed = process.env["KEELSON_SEED"] ?? "1";
const KILLS = Number(process.env["KEELSON_KILLS"] ?? 6);

/** Lets the writer run until it has reported some durable commits, kills it, and returns the last one reported. */
async function writeAndKill(directory: string, killAfterMs: number): Promise<number> {
  const child = spawn(process.execPath, [path.join(import.meta.dirname, "lmdb-writer.ts"), directory], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  let said = "";
  const begun = new Promise<void>((resolve, reject) => {
    child.stdout.on("data", (bytes) => {
      said += String(bytes);
      resolve();
    });
    child.on("exit", () => reject(new Error("the writer exited unexpectedly")));
  });
  await begun;
  await sleep(killAfterMs);
  const gone = new Promise((resolve) => child.on("close", resolve));
  child.kill("SIGKILL");
  await gone;
  const whole = said.slice(0, said.lastIndexOf("\n")).split("\n");
  return Number(whole.at(-1));
}

test(`lmdb commits are atomic and durable across kill -9 (KEELSON_SEED=${seed}, KEELSON_KILLS=${KILLS})`, async () => {
  const directory = temporaryDirectory();
  const random = new Prng(`${seed}/lmdb-kill`);
  let commits = 0;
  for (let kill = 0; kill < KILLS; kill++) {
    const flushed = await writeAndKill(directory, random.integer({ from: 0, to: 250 }));
    const engine = new DiskEngine(directory, { newFormat: LMDB, onFailure: (error) => assert.fail(error) });
    const [last, lease] = (["meta", "lease"] as const).map((table) =>
      Number(Buffer.from(engine.get(table, Buffer.from("last")) ?? "0")),
    );
    assert.equal(last, lease, "tables change together");
    assert.ok(last !== undefined && last >= flushed, `${last} of ${flushed} flushed commits are left`);
    assert.ok(last > commits);
    commits = last;
    const rows = new Map<number, number>();
    for (const [key, value] of engine.range("key", {})) {
      const commit = Number(Buffer.from(key).toString().slice(0, 8));
      rows.set(commit, (rows.get(commit) ?? 0) + 1);
      assert.equal(value[0], commit % 256);
    }
    assert.equal(rows.size, last);
    for (const [commit, count] of rows) assert.equal(count, 1 + ((commit * 7) % 50), `commit ${commit} is complete`);
    await engine.close();
  }
});
