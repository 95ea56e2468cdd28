// Inspects how far running members have trimmed their Raft logs.
import assert from "node:assert/strict";
import { type DataLayout, dataLayout, readIdentity } from "../../../src/server/identity/index.ts";
import { readLog } from "../../../src/server/storage/read-only-files.ts";
import { eventually } from "../eventually.ts";
import type { MemberProcess } from "./member-process.ts";

/**
 * Reads the index of the newest snapshot on disk. A running member trims its log in memory shortly after it saves the
 * snapshot. This can throw while the member is writing.
 */
export function readTrimmedIndex(layout: DataLayout): number {
  const log = readLog(layout, readIdentity(layout.identity) ?? assert.fail("the member has no identity"));
  return "error" in log ? assert.fail(log.error) : (log.recovered.snapshot?.lastIncludedIndex ?? 0);
}

/**
 * Waits until all `members` have trimmed the entry at `index`, so that a follower without that entry needs a snapshot.
 * The members must not use --wal-dir.
 *
 * Waiting for any snapshot is not enough. For two election timeouts after a follower stops, the leader retains the
 * entries that the follower needs, so the first snapshot may end at or before the follower's last entry.
 */
export async function waitUntilTrimmed(members: readonly MemberProcess[], index: number): Promise<void> {
  for (const { name, dataDir } of members) {
    const layout = dataLayout({ dataDir, walDir: undefined });
    await eventually(`${name} has trimmed log entry ${index}`, () => readTrimmedIndex(layout) >= index);
  }
}
