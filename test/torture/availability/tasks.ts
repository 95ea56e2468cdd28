// Planned maintenance, during which no call may fail.
import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { readFile } from "node:fs/promises";
import http from "node:http";
import path from "node:path";
import { eventually } from "../../support/eventually.ts";
import { KEY_PREFIX } from "./load.ts";
import type { Scene } from "./scene.ts";

const SHA256_BYTES = 32;

/** Adds a fourth member, and removes it when it has caught up. */
export async function addMember(scene: Scene): Promise<void> {
  const joiner = await scene.cluster.createJoiner("m4");
  joiner.reportsExit = false;
  // Both products reject a membership change until the members have been connected for 5 s.
  const change = (...words: string[]) =>
    eventually("the membership changes", () => scene.etcdctl(scene.other, "member", ...words), { intervalMs: 500 });
  await change("add", joiner.name, `--peer-urls=${joiner.peerUrl}`);
  await scene.cluster.startMembers([joiner]);
  await change("remove", await scene.memberId(joiner));
  await joiner.kill();
}

/** The member is removed while it runs and has clients. */
export function replaceRunningMember(scene: Scene): Promise<void> {
  return scene.replace();
}

export async function rollingRestart({ cluster }: Scene): Promise<void> {
  for (const member of cluster.members) {
    await member.stop();
    await cluster.startMembers([member]);
  }
}

export async function backUp(scene: Scene): Promise<void> {
  const file = path.join(scene.cluster.directory, "backup.db");
  await scene.etcdctl(scene.member, "snapshot", "save", file);
  // etcdctl 3.6 has no `snapshot status`, so verify the checksum at the end of the file here.
  const bytes = await readFile(file);
  const digest = await crypto.subtle.digest("SHA-256", bytes.subarray(0, -SHA256_BYTES));
  assert.ok(Buffer.from(digest).equals(bytes.subarray(-SHA256_BYTES)), "the backup's checksum is wrong");
  rmSync(file);
}

export async function compact(scene: Scene): Promise<void> {
  await using client = scene.connect(scene.member);
  const { header } = await client.put("compacted", "v");
  await scene.load.awaitStreams(); // a compaction may cancel a watch that is behind its revision
  await scene.etcdctl(scene.member, "compact", "--physical", String(header.revision));
}

export async function defragment(scene: Scene): Promise<void> {
  await scene.etcdctl(scene.member, "defrag");
}

/** A client requests all keys and never reads the response. Compaction and defragmentation must still finish. */
export async function stalledReader(scene: Scene): Promise<void> {
  const request = http.request(`${scene.member.clientUrl}/v3/kv/range`, { method: "POST", agent: false });
  try {
    request.end(JSON.stringify({ key: btoa(KEY_PREFIX), range_end: btoa(`${KEY_PREFIX}~`) }));
    const [{ statusCode }] = await once(request, "response");
    if (statusCode !== 200) throw new Error(`the range request failed with status ${statusCode}`);
    request.on("error", () => undefined); // the member may close the connection
    await compact(scene);
    await defragment(scene);
  } finally {
    request.destroy();
  }
}
