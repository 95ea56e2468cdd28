// A single-member cluster for the tests of disk faults. It records the writes that it has acknowledged.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { globSync, readFileSync, statSync } from "node:fs";
import path from "node:path";
import { Client, op } from "../../../src/client/index.ts";
import { type DataLayout, dataLayout } from "../../../src/server/identity/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { readTrimmedIndex } from "../../support/cluster/raft-log.ts";
import { stallBackup } from "../../support/cluster/stall-backup.ts";
import { eventually } from "../../support/eventually.ts";
import { MIB, type PrivateVolume } from "../../support/private-volume.ts";

const WRITERS = 8;
/** Small values are written in transactions of about this size, which is much faster than separate puts. */
const BATCH_BYTES = 32_000;
const TIMEOUT_MS = 120_000;

interface Options {
  readonly volume?: PrivateVolume;
  readonly flags?: readonly string[];
}

export class CheckedMember implements AsyncDisposable {
  readonly process: MemberProcess;
  /** The value size of each key that must exist. A value consists of repetitions of its key. */
  readonly acknowledged = new Map<string, number>();
  readonly #volume: PrivateVolume | undefined;
  #client: Client | undefined;
  #keyCount = 0;

  private constructor(process: MemberProcess, volume: PrivateVolume | undefined) {
    this.process = process;
    this.#volume = volume;
  }

  static async start({ volume, flags = [] }: Options = {}): Promise<CheckedMember> {
    const process = (await Cluster.create({ product: "keelson", flags })).member(0);
    if (volume !== undefined) {
      process.prefix = volume.prefix;
      process.addFlags("--data-dir", path.join(volume.directory, "data"));
    }
    const member = new CheckedMember(process, volume);
    await member.restart();
    return member;
  }

  /** A client that is closed when the process exits, so that its calls fail instead of being retried. */
  get client(): Client {
    return this.#client ?? assert.fail("the member has not started");
  }

  /** The paths of the member's files, as this process sees them. */
  get layout(): DataLayout {
    const { dataDir, flags } = this.process;
    const walDir = flags.includes("--wal-dir") ? this.process.flag("wal-dir") : undefined;
    return dataLayout({ dataDir: this.#volume?.hostPath(dataDir) ?? dataDir, walDir });
  }

  /** Returns the paths of the store's files whose names match `pattern`. */
  storeFiles(pattern: string): readonly string[] {
    const { store } = this.layout;
    return globSync(`*/${pattern}`, { cwd: store }).map((name) => path.join(store, name));
  }

  get databaseFile(): string {
    return this.storeFiles("*.sqlite")[0] ?? assert.fail("the store has no SQLite file");
  }

  get sqliteWalBytes(): number {
    return statSync(`${this.databaseFile}-wal`, { throwIfNoEntry: false })?.size ?? 0;
  }

  /** Kills the member if it is running, starts it, and waits until it serves reads. */
  async restart(): Promise<void> {
    await this.process.kill();
    this.process.start();
    await this.process.alive();
    this.reconnect();
    await this.client.getKey("any");
  }

  /** Replaces the client. The calls of the previous client fail. */
  reconnect(): void {
    this.#client?.close();
    const endpoints = [this.process.clientUrl];
    const client = new Client({ endpoints, dialTimeoutMs: TIMEOUT_MS, requestTimeoutMs: TIMEOUT_MS });
    void this.process.ended().then(() => client.close());
    this.#client = client;
  }

  /** Writes one new key. */
  async put(valueBytes: number): Promise<void> {
    const key = keyOf(this.#keyCount++);
    await this.client.put(key, Buffer.alloc(valueBytes, key));
    this.acknowledged.set(key, valueBytes);
  }

  /** Writes `totalBytes` to new keys in random order. With `keysMax`, it overwrites that many keys repeatedly. */
  async write(totalBytes: number, { valueBytes = 50_000, keysMax = Number.POSITIVE_INFINITY } = {}): Promise<void> {
    const { client } = this;
    const length = Math.ceil(BATCH_BYTES / valueBytes);
    let remainingBytes = totalBytes;
    const writers = Array.from({ length: WRITERS }, async () => {
      while (remainingBytes > 0) {
        remainingBytes -= length * valueBytes;
        const keys = Array.from({ length }, () => keyOf(this.#keyCount++ % keysMax));
        await client.txn({ do: keys.map((key) => op.put(key, Buffer.alloc(valueBytes, key))) }).commit();
        for (const key of keys) this.acknowledged.set(key, valueBytes);
      }
    });
    await Promise.allSettled(writers);
    await Promise.all(writers);
  }

  /** Writes until 2 MiB of new data have been trimmed from the Raft log, and exist only in the store. */
  async writeUntilTrimmed(): Promise<void> {
    await this.write(2 * MIB);
    const { raftIndex } = await this.client.maintenance.status();
    await eventually("the Raft log is trimmed", async () => {
      // The log retains 5,000 entries in addition to --snapshot-count.
      await Promise.all(Array.from({ length: 1000 }, () => this.put(16)));
      return readTrimmedIndex(this.layout) > raftIndex;
    });
  }

  /** Deletes a sixteenth of the keys for each of the hexadecimal `digits`. Their rows are scattered over the file. */
  async deleteKeys(digits: string): Promise<void> {
    for (const digit of digits) {
      for (const key of this.acknowledged.keys()) if (key.startsWith(digit)) this.acknowledged.delete(key);
      await this.client.delete(digit, { prefix: true });
    }
  }

  stallBackup(): Promise<{ cancel(): void }> {
    return stallBackup(this.process);
  }

  /** Leaves at least `bytes` of new data in SQLite's WAL. */
  async growSqliteWal(bytes: number): Promise<void> {
    await this.stallBackup();
    await this.write(bytes);
    const marker = "the last write";
    await this.client.put(marker, marker);
    this.acknowledged.set(marker, marker.length);
    await eventually("the writes are in SQLite's WAL", () => readFileSync(`${this.databaseFile}-wal`).includes(marker));
  }

  async assertNothingLost(): Promise<void> {
    const missing = new Map(this.acknowledged);
    for await (const { key, value } of this.client.list("")) {
      const name = Buffer.from(key).toString();
      if (Buffer.alloc(missing.get(name) ?? 0, name).equals(value)) missing.delete(name);
    }
    assert.equal(missing.size, 0, `${missing.size} of ${this.acknowledged.size} acknowledged writes are lost`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.process.kill();
  }
}

function keyOf(index: number): string {
  return createHash("sha256").update(String(index)).digest("hex").slice(0, 16);
}
