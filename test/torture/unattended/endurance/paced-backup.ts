// The endurance test's backup under a moderate write rate. It must always finish, and is restored.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { createWriteStream, rmSync } from "node:fs";
import path from "node:path";
import { pipeline } from "node:stream/promises";
import { Client, type KeyValue } from "../../../../src/client/index.ts";
import { Cluster } from "../../../support/cluster/cluster.ts";
import { runKeelson } from "../../../support/run-program.ts";
import type { Site } from "../site.ts";
import type { Load } from "./load.ts";

const MIB = 1024 * 1024;
const BYTES_PER_SECOND = MIB;
/** The download pauses until the load has written this much, so that the member commits while the backup is open. */
const OVERLAP_BYTES = 4 * MIB;
const TIMEOUTS = { dialTimeoutMs: 120_000, requestTimeoutMs: 120_000 };

/** Takes a backup, restores it, and compares the result with the cluster's keys at the backup's revision. */
export async function pacedBackup({ site, load }: { readonly site: Site; readonly load: Load }): Promise<string> {
  load.pause();
  await site.until("all writes have completed", () => load.isPaused);
  await site.recovery();
  await using client = new Client({ endpoints: [site.random.pick(site.pods).clientUrl], ...TIMEOUTS });

  // The backup's revision may be compacted before it is known, so the expected state is built from a watch.
  const start = await site.until("the keys can be read", () => readState(client));
  const changes: { readonly revision: number; readonly key: string; readonly text: string | undefined }[] = [];
  await using watcher = client.watch("", { prefix: true, startRevision: start.revision + 1 });
  void (async () => {
    for await (const { events } of watcher)
      for (const { type, kv } of events)
        changes.push({ revision: kv.modRevision, key: keyOf(kv), text: type === "put" ? describe(kv) : undefined });
  })().catch((error) => site.violations.add(`the watch during a backup failed: ${error}`));

  const written = (bytes: number): Promise<unknown> => {
    const targetBytes = load.bytes + bytes;
    return site.until("writes are acknowledged", () => load.bytes >= targetBytes);
  };
  load.resume(BYTES_PER_SECOND);
  await written(MIB);
  const revisionBefore = changes.at(-1)?.revision ?? start.revision;
  const file = path.join(site.directory, "paced-backup.db");
  await pipeline(async function* () {
    let overlap: Promise<unknown> | undefined;
    for await (const { blob } of client.maintenance.snapshot()) {
      overlap ??= written(OVERLAP_BYTES);
      await overlap;
      yield blob;
    }
  }, createWriteStream(file));

  const restored = await restoredState(file);
  rmSync(file);
  assert.ok(restored.revision >= revisionBefore, "the backup has the writes that preceded it");
  await site.until("the watch passes the backup", () => (changes.at(-1)?.revision ?? 0) > restored.revision);
  const expected = start.keys;
  for (const { key, text } of changes.filter(({ revision }) => revision <= restored.revision)) {
    if (text === undefined) expected.delete(key);
    else expected.set(key, text);
  }
  const different = [...expected.keys(), ...restored.keys.keys()].find(
    (key) => expected.get(key) !== restored.keys.get(key),
  );
  assert.equal(different, undefined, `the restored key ${different} differs from revision ${restored.revision}`);
  return "restored";
}

/** Starts a member from the backup, and reads it at the backup's revision, at which no key has expired yet. */
async function restoredState(file: string): ReturnType<typeof readState> {
  await using cluster = await Cluster.create({ product: "keelson" });
  const { name, dataDir, peerUrl } = cluster.member(0);
  const flags = [`--name=${name}`, `--initial-cluster=${name}=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`];
  const { status, stdout, stderr } = await runKeelson([
    "snapshot",
    "restore",
    file,
    "--bump-revision=0",
    `--data-dir=${dataDir}`,
    ...flags,
  ]);
  assert.equal(status, 0, stderr);
  await cluster.startMembers();
  await using client = new Client({ endpoints: [cluster.endpoints], ...TIMEOUTS });
  return await readState(client, Number(/revision (\d+)/.exec(stdout)?.[1] ?? assert.fail(stdout)));
}

async function readState(client: Client, revision?: number): Promise<{ revision: number; keys: Map<string, string> }> {
  const { header, kvs } = await client.get("", { prefix: true, revision: revision ?? 0 });
  return { revision: revision ?? header.revision, keys: new Map(kvs.map((kv) => [keyOf(kv), describe(kv)])) };
}

function keyOf({ key }: KeyValue): string {
  return Buffer.from(key).toString();
}

function describe({ value, createRevision, modRevision, version, lease }: KeyValue): string {
  return [createHash("sha1").update(value).digest("hex"), createRevision, modRevision, version, lease].join();
}
