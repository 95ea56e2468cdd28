// Restoring backups: which files are accepted, and which restored members belong together.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { gzipSync, zstdCompressSync } from "node:zlib";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { MemoryEngine, Store } from "../../db/mvcc/index.ts";
import { loadConfig, type ServerConfig } from "../config/server-config.ts";
import { dataLayout } from "../identity/index.ts";
import { type RestoreOptions, type RestoreResult, readOrigin, restoreSnapshot } from "./restore.ts";

/** The pages of a backup with these keys, without the checksum. */
function pagesWith(...keys: string[]): Buffer {
  const store = new Store(new MemoryEngine());
  for (const key of keys) store.apply({ type: "put", request: { key: Buffer.from(key), value: new Uint8Array(1) } });
  store.commit(1);
  return Buffer.concat([...store.backup().chunks]);
}

const withHash = (pages: Buffer): Buffer => Buffer.concat([pages, createHash("sha256").update(pages).digest()]);

const PEERS = { a: "http://127.0.0.1:1001", b: "http://127.0.0.1:1002" } as const;

function config(directory: string, name: keyof typeof PEERS): ServerConfig {
  const cluster = `--initial-cluster=a=${PEERS.a},b=${PEERS.b}`;
  const own = [`--name=${name}`, `--data-dir=${path.join(directory, name)}`];
  return loadConfig([...own, cluster, `--initial-advertise-peer-urls=${PEERS[name]}`], {}).config;
}

/** Restores `backup` as member `name`, replacing that member's data directory. */
function restore(directory: string, name: keyof typeof PEERS, backup: Buffer, options?: RestoreOptions) {
  const file = path.join(directory, "backup.db");
  writeFileSync(file, backup);
  const member = config(directory, name);
  rmSync(member.dataDir, { recursive: true, force: true });
  return restoreSnapshot(file, member, options);
}

test("restored members share a cluster ID only if they use the same backup and revision bump", async () => {
  const directory = temporaryDirectory();
  const [one, other] = [withHash(pagesWith("a")), withHash(pagesWith("a", "b"))];
  const clusterOf = async (restored: Promise<RestoreResult>): Promise<bigint> => (await restored).identity.clusterId;
  const first = await clusterOf(restore(directory, "a", one));
  assert.equal(await clusterOf(restore(directory, "b", one)), first);
  assert.notEqual(await clusterOf(restore(directory, "b", other)), first);
  assert.notEqual(await clusterOf(restore(directory, "b", one, { bumpRevision: 10 })), first);
});

test("restore rejects a data directory that already contains a member", async () => {
  const directory = temporaryDirectory();
  await restore(directory, "a", withHash(pagesWith("a")));
  const again = restoreSnapshot(path.join(directory, "backup.db"), config(directory, "a"));
  await assert.rejects(again, /\/a already has the data of a member; choose a new directory$/);
});

test("restoring a file without a checksum requires --skip-hash-check, as the error explains", async () => {
  const directory = temporaryDirectory();
  const pages = pagesWith("a", "b");
  await assert.rejects(restore(directory, "a", pages), /it has no checksum; add --skip-hash-check if/);
  assert.equal(existsSync(dataLayout(config(directory, "a")).identity), false);
  assert.equal((await restore(directory, "a", pages, { skipHashCheck: true })).keys, 2);
  const cut = withHash(pages).subarray(0, -100);
  await assert.rejects(restore(directory, "a", cut), /its checksum is wrong/);
});

test("restore rejects a revision too close to 2^53, including after --bump-revision", async () => {
  const directory = temporaryDirectory();
  const backupAt = (revision: number): Buffer => {
    const store = new Store(new MemoryEngine());
    store.bumpRevision(revision - 1);
    store.commit(1);
    return withHash(Buffer.concat([...store.backup().chunks]));
  };
  await assert.rejects(
    restore(directory, "a", backupAt(2 ** 53 - 2)),
    /a revision above the limit of 9000000000000000/,
  );
  const high = backupAt(9e15 - 5);
  await assert.rejects(restore(directory, "a", high, { bumpRevision: 6 }), /--bump-revision must be at most 5$/);
  assert.equal((await restore(directory, "a", high, { bumpRevision: 5 })).revision, 9e15);
});

test("a compressed or archived backup is rejected with its format, also with --skip-hash-check", async () => {
  const backup = withHash(pagesWith("a"));
  const archives = {
    gzip: gzipSync(backup),
    zstd: zstdCompressSync(backup),
    zip: Buffer.concat([Buffer.from("PK\x03\x04"), backup]),
    tar: Buffer.concat([Buffer.alloc(512).fill("ustar", 257, 262), backup]),
  };
  for (const [format, archive] of Object.entries(archives))
    for (const skipHashCheck of [false, true])
      await assert.rejects(
        restore(temporaryDirectory(), "a", archive, { skipHashCheck }),
        new RegExp(`in ${format} format; unpack it`),
      );
});

test("the retention of backups does not count a compressed file as damaged", () => {
  const file = path.join(temporaryDirectory(), "backup.db");
  writeFileSync(file, gzipSync(withHash(pagesWith("a"))));
  assert.equal(readOrigin(file), "unknown");
});
