// A store whose rows are scattered over its file, and a restart of its member with a cold page cache. Needs Linux.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import path from "node:path";
import { Prng } from "../src/base/index.ts";
import { Client } from "../src/client/index.ts";
import type { Cluster } from "../test/support/cluster/cluster.ts";
import type { MemberProcess } from "../test/support/cluster/member-process.ts";
import { diskReadBytes, mainThreadWaits } from "./peer/usage.ts";

const AGING_ROUNDS = 4;
const CONCURRENT_PUTS = 100;

/**
 * Writes `keys` values of 2 to 20 KB. Then it repeatedly overwrites a random half of them and compacts, so that the store
 * reuses its free pages. Returns the number of puts.
 */
export async function ageStore({ clientUrls }: Cluster, keys: number): Promise<number> {
  await using client = new Client({ endpoints: clientUrls, requestTimeoutMs: 60_000 });
  const prng = new Prng("aged store");
  const randomValue = () => Buffer.alloc(Math.floor(2000 * 10 ** prng.float()), "v");
  const allKeys = Array.from({ length: keys }, (_, at) => `object-${at}`);
  let puts = 0;
  for (let round = 0; round <= AGING_ROUNDS; round++) {
    const written = round === 0 ? allKeys : allKeys.filter(() => prng.chance(0.5));
    for (let at = 0; at < written.length; at += CONCURRENT_PUTS)
      await Promise.all(written.slice(at, at + CONCURRENT_PUTS).map((key) => client.put(key, randomValue())));
    puts += written.length;
    const { header } = await client.put("round", `${round}`);
    await client.compact(header.revision, { physical: true });
  }
  return puts;
}

/** Stops a member, evicts only its own files from the page cache, and measures its startup. */
export async function restartCold(member: MemberProcess): Promise<{ seconds: number; waits: number }> {
  await member.stop();
  for (const entry of readdirSync(member.dataDir, { recursive: true, withFileTypes: true }))
    if (entry.isFile()) evict(path.join(entry.parentPath, entry.name));
  const beganMs = performance.now();
  member.start();
  await member.ready();
  const seconds = (performance.now() - beganMs) / 1000;
  const pid = member.pid ?? assert.fail(`${member.name} has exited`);
  assert.ok(diskReadBytes(pid) > 0, "the member read nothing from a disk; set TMPDIR to a directory on a disk");
  return { seconds, waits: mainThreadWaits(pid) };
}

function evict(file: string): void {
  execFileSync("sync", [file]);
  execFileSync("dd", [`if=${file}`, "iflag=nocache", "count=0", "status=none"]);
}
