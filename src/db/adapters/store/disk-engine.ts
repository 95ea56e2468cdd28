// The storage engine on lmdb. lmdb's thread writes the commits; until they are visible in the file, reads find them in
// memory.
import { readdirSync, rmSync } from "node:fs";
import { rename } from "node:fs/promises";
import path from "node:path";
import { assert, messageOf } from "../../../base/index.ts";
import type { Bounds, Engine, EngineView, Row, Table, Write } from "../../mvcc/index.ts";
import { StorageError } from "../../wal/index.ts";
import { makeDirectory, sync, syncNow } from "../directories.ts";
import { type EngineSizes, LmdbFile } from "../lmdb/lmdb-file.ts";
import { discardCopy } from "../lmdb/lmdb-space.ts";
import { storageError } from "../storage-errors.ts";
import { copyRows } from "./copy-rows.ts";
import { DiskView, getFrom, rangeFrom } from "./disk-view.ts";
import { PendingRows } from "./pending-rows.ts";

/**
 * Pending commits share a transaction, up to about this many rows: lmdb-js queues a transaction in one turn, about 2 us
 * per row.
 */
const TRANSACTION_ROWS_MAX = 5000;
/** An open view keeps old pages from being reused, so an unused one is closed after this time. */
const DEFAULT_VIEW_MS_MAX = 3_600_000;

export interface DiskEngineOptions {
  /**
   * Called for the first transaction that can't be written or flushed. It isn't known what is durable, so the process
   * must stop.
   */
  readonly onFailure: (error: StorageError) => void;
  readonly viewMsMax?: number;
  /** Nothing is written: commits stay in memory, and are lost when the engine is closed. */
  readonly isReadOnly?: boolean;
  /** A transaction is durable, `seconds` after it was started. */
  readonly onCommit?: (seconds: number) => void;
}

/**
 * A directory with one file `<generation>.mdb`; defragmenting creates the next generation. `commit` returns
 * immediately: one transaction is written and flushed at a time, and commits made meanwhile go into the next one.
 */
export class DiskEngine implements Engine {
  private readonly directory: string;
  private readonly onFailure: (error: StorageError) => void;
  private readonly viewMsMax: number;
  private readonly isReadOnly: boolean;
  private readonly onCommit: (seconds: number) => void;
  private generation: number;
  private file: LmdbFile;
  /** Commits that may not be visible in the file yet, oldest first. */
  private pending: readonly PendingRows[] = [];
  private _commits = 0;
  private _flushedCommits = 0;
  private isWriting = false;
  private defragmenting: Promise<void> | undefined;
  private failure: StorageError | undefined;
  private waiting: (() => void)[] = [];
  private readonly views = new Set<DiskView>();
  private closed = false;

  /** Opens the engine in `directory`, or creates it. Throws StorageError. */
  constructor(
    directory: string,
    { onFailure, viewMsMax = DEFAULT_VIEW_MS_MAX, isReadOnly = false, onCommit = () => undefined }: DiskEngineOptions,
  ) {
    this.isReadOnly = isReadOnly;
    this.onCommit = onCommit;
    this.directory = directory;
    this.viewMsMax = viewMsMax;
    this.onFailure = (error) => {
      if (this.failure !== undefined) return;
      this.failure = error;
      onFailure(error);
    };
    try {
      if (!isReadOnly) makeDirectory(directory);
      this.generation = newestGeneration(directory);
      this.file = new LmdbFile(fileOf(directory, this.generation), this.onFailure);
      if (isReadOnly) return;
      removeOthers(directory, this.generation);
      syncNow(directory);
    } catch (error) {
      throw storageError(`open the store in ${directory}`, error);
    }
  }

  get commits(): number {
    return this._commits;
  }

  get flushedCommits(): number {
    return this._flushedCommits;
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    return getFrom({ file: this.file, pending: this.pending }, table, key);
  }

  range(table: Table, bounds: Bounds): Iterable<Row> {
    return rangeFrom({ file: this.file, pending: this.pending }, table, bounds);
  }

  commit(writes: readonly Write[]): void {
    assert(!this.closed, "nothing is committed to a closed engine");
    if (this.failure !== undefined) throw this.failure;
    this._commits++;
    this.pending = [...this.pending, new PendingRows(writes)];
    this.writeNext();
  }

  view(): EngineView {
    const file = this.file;
    const transaction = file.read();
    const view = new DiskView({ file, pending: this.pending, transaction }, this.viewMsMax, () => {
      this.views.delete(view);
    });
    this.views.add(view);
    return view;
  }

  /** Resolves when every commit so far is durable, or the engine is abandoned. Never resolves if one fails. */
  async flushed(): Promise<void> {
    const commits = this._commits;
    while (this._flushedCommits < commits && !this.closed) await this.nextFlush();
  }

  sizes(): EngineSizes {
    return this.file.sizes();
  }

  /**
   * Returns unused space: copies the data into a new file, which then replaces the current one. Commits made meanwhile
   * wait. Rejects with StorageError if the copy can't be made, or would leave less than `reserveBytes` free; the
   * engine then continues with the old file. A failure to sync or open the finished copy also goes to `onFailure`.
   */
  async defragment(reserveBytes?: () => number): Promise<void> {
    this.defragmenting ??= this.replaceWithCopy(reserveBytes).finally(() => {
      this.defragmenting = undefined;
      this.writeNext();
    });
    return this.defragmenting;
  }

  /** Waits until everything is durable, and closes the files. Closes open views, too. */
  async close(): Promise<void> {
    await this.defragmenting?.catch(() => undefined);
    if (!this.isReadOnly) await this.flushed();
    this.closed = true;
    for (const view of this.views) view.close();
    await this.file.close();
  }

  /** For an engine whose files were deleted: closes them when the current write is done and all views are closed. */
  async abandon(): Promise<void> {
    this.closed = true;
    this.pending = [];
    await this.defragmenting?.catch(() => undefined);
    while (this.isWriting) await this.nextFlush();
    await Promise.all([...this.views].map((view) => view.closed));
    await this.file.close();
  }

  private writeNext(): void {
    if (
      this.isReadOnly ||
      this.isWriting ||
      this.defragmenting !== undefined ||
      this.pending.length === 0 ||
      this.failure !== undefined
    )
      return;
    let [rows, taken] = [0, 0];
    while (taken < this.pending.length && rows < TRANSACTION_ROWS_MAX)
      rows += this.pending[taken++]?.writes.length ?? 0;
    this.isWriting = true;
    void this.write(this.pending.slice(0, taken));
  }

  private async write(group: readonly PendingRows[]): Promise<void> {
    if (group.some(({ writes }) => writes.length > 0)) {
      const began = performance.now();
      const { visible, flushed } = this.file.write(group.map(({ writes }) => writes));
      await visible;
      this.pending = this.pending.slice(group.length);
      await flushed;
      this.onCommit((performance.now() - began) / 1000);
    } else this.pending = this.pending.slice(group.length);
    this._flushedCommits += group.length;
    this.isWriting = false;
    const waiting = this.waiting;
    this.waiting = [];
    for (const resume of waiting) resume();
    this.writeNext();
  }

  private nextFlush(): Promise<void> {
    return new Promise((resolve) => {
      this.waiting.push(resolve);
    });
  }

  private async replaceWithCopy(reserveBytes?: () => number): Promise<void> {
    while (this.isWriting) await this.nextFlush();
    const old = this.file;
    this.file = await this.copy(old, reserveBytes);
    this.generation++;
    await this.retire(old);
  }

  private async copy(from: LmdbFile, reserveBytes?: () => number): Promise<LmdbFile> {
    const to = fileOf(this.directory, this.generation + 1);
    const temporary = `${to}.new`;
    try {
      discardCopy(temporary);
      await copyRows(from, temporary, reserveBytes);
      await this.orFail(`sync ${temporary}`, () => sync(temporary));
      await rename(`${temporary}-lock`, `${to}-lock`); // a new lock file might not fit
      await rename(temporary, to);
    } catch (error) {
      discardCopy(temporary);
      rmSync(`${to}-lock`, { force: true });
      throw storageError(`defragment ${from.path}`, error);
    }
    // The next startup may choose the new file, so further commits to the old file would be lost.
    return await this.orFail(`switch to ${to}`, async () => {
      await sync(this.directory);
      return new LmdbFile(to, this.onFailure);
    });
  }

  /** Runs a step whose failure stops the engine. */
  private async orFail<Result>(action: string, step: () => Promise<Result>): Promise<Result> {
    try {
      return await step();
    } catch (cause) {
      const error = new StorageError(`cannot ${action}: ${messageOf(cause)}`, { cause });
      this.onFailure(error);
      throw error;
    }
  }

  /** Open views continue with the old file, which is deleted when the last one is closed. */
  private async retire(old: LmdbFile): Promise<void> {
    const readers = [...this.views].filter((view) => view.isOf(old));
    const remove = async (): Promise<void> => {
      await old.close();
      rmSync(old.path, { force: true });
      rmSync(`${old.path}-lock`, { force: true });
    };
    if (readers.length === 0) return remove();
    void Promise.all(readers.map((view) => view.closed)).then(remove);
  }
}

function fileOf(directory: string, generation: number): string {
  return path.join(directory, `${generation}.mdb`);
}

function generationOf(name: string): number | undefined {
  const found = /^([1-9]\d*)\.mdb$/.exec(name);
  return found === null ? undefined : Number(found[1]);
}

function newestGeneration(directory: string): number {
  return Math.max(1, ...readdirSync(directory).flatMap((name) => generationOf(name) ?? []));
}

/** Deletes what a crash during a defragmentation left: the old file, or an incomplete copy. */
function removeOthers(directory: string, generation: number): void {
  const kept = [`${generation}.mdb`, `${generation}.mdb-lock`];
  for (const name of readdirSync(directory))
    if (!kept.includes(name)) rmSync(path.join(directory, name), { force: true });
}
