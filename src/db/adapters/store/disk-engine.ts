// The storage engine on disk. Another thread writes the commits; until they are visible in the file, reads find them in
// memory.
import { assert, messageOf } from "../../../base/index.ts";
import type { Bounds, Engine, EngineView, Row, Table, Write } from "../../mvcc/index.ts";
import { StorageError } from "../../wal/index.ts";
import { makeDirectory, sizeOf, sync, syncNow } from "../directories.ts";
import { SQLITE } from "../sqlite/sqlite-format.ts";
import { storageError } from "../storage-errors.ts";
import { copyRows, requireSpaceForCopy } from "./copy-rows.ts";
import { batchFrom, DiskView, getFrom, rangeFrom } from "./disk-view.ts";
import {
  type Generation,
  newestGeneration,
  pathOf,
  removeDatabase,
  removeUnfinishedCopies,
  renameDatabase,
} from "./generations.ts";
import { OpenViews } from "./open-views.ts";
import { nextTransaction, PendingRows } from "./pending-rows.ts";
import type { EngineSizes, StoreFile } from "./store-file.ts";

/** The files keep growing while a view is open, so an unused one is closed after this time. */
const DEFAULT_VIEW_MS_MAX = 3_600_000;

export interface DiskEngineOptions {
  /**
   * Called for the first transaction that can't be written or flushed. It isn't known what is durable, so the process
   * must stop.
   */
  readonly onFailure: (error: StorageError) => void;
  readonly viewMsMax?: number;
  /** Engines on one disk share this object, because the views of a deleted engine still use space. */
  readonly views?: OpenViews;
  /** Nothing is written: commits stay in memory, and are lost when the engine is closed. */
  readonly isReadOnly?: boolean;
  /** A transaction is durable, `seconds` after it was started. */
  readonly onCommit?: (seconds: number) => void;
}

/**
 * A directory with one database file (generations.ts). `commit` returns immediately: one transaction is written and
 * flushed at a time, and commits made meanwhile go into the next one.
 */
export class DiskEngine implements Engine {
  private readonly directory: string;
  private readonly onFailure: (error: StorageError) => void;
  private readonly viewMsMax: number;
  private readonly isReadOnly: boolean;
  private readonly onCommit: (seconds: number) => void;
  private generation: Generation;
  private file: StoreFile;
  /** Commits that may not be visible in the file yet, oldest first. */
  private pending: readonly PendingRows[] = [];
  private _commits = 0;
  private _flushedCommits = 0;
  private isWriting = false;
  /** The defragmentation in progress. Concurrent callers share it, and no transaction starts meanwhile. */
  private activeCopy: Promise<void> | undefined;
  private failure: StorageError | undefined;
  private flushWaiters: (() => void)[] = [];
  private flushListener: (() => void) | undefined;
  private readonly views: OpenViews;
  private closed = false;

  /** Opens the engine in `directory`, or creates it. Throws StorageError. */
  constructor(directory: string, options: DiskEngineOptions) {
    const { onFailure, viewMsMax = DEFAULT_VIEW_MS_MAX, isReadOnly = false, onCommit = () => undefined } = options;
    this.isReadOnly = isReadOnly;
    this.onCommit = onCommit;
    this.directory = directory;
    this.viewMsMax = viewMsMax;
    this.views = options.views ?? new OpenViews();
    this.onFailure = (error) => {
      if (this.failure !== undefined) return;
      this.failure = error;
      onFailure(error);
    };
    let file: StoreFile | undefined;
    try {
      if (!isReadOnly) {
        makeDirectory(directory);
        removeUnfinishedCopies(directory); // opening the file may need their space
      }
      this.generation = newestGeneration(directory) ?? { number: 1, format: SQLITE };
      file = this.openFile(this.generation);
      this.file = file;
      if (isReadOnly) return;
      syncNow(directory); // the name of the newest file must be durable before an older file is deleted
    } catch (error) {
      void file?.close();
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

  getBatch(table: Table, keys: readonly Uint8Array[]): readonly (Uint8Array | undefined)[] {
    return batchFrom({ file: this.file, pending: this.pending }, table, keys);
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

  view({ isAbortable = false } = {}): EngineView {
    const view = new DiskView({ file: this.file.view(), pending: this.pending }, this.viewMsMax, () => {
      this.views.remove(view);
    });
    this.views.add(view, { file: this.file, isAbortable });
    return view;
  }

  /** Resolves when every commit so far is durable, or the engine is abandoned. Never resolves if one fails. */
  async flushed(): Promise<void> {
    const commits = this._commits;
    while (this._flushedCommits < commits && !this.closed) await this.nextFlush();
  }

  onNextFlush(listener: () => void): void {
    this.flushListener = listener;
  }

  sizes(): EngineSizes {
    return this.file.sizes();
  }

  /**
   * Frees unused space: copies the data into a new file, which then replaces the current one. Commits made meanwhile
   * wait. Rejects with StorageError if the copy can't be made, or would leave less than `reserveBytes` free; the
   * engine then continues with the old file. A failure to switch to the finished copy also goes to `onFailure`.
   */
  async defragment(reserveBytes = (): number => 0): Promise<void> {
    const currentTransaction = (): Promise<void> => (this.isWriting ? this.nextFlush() : Promise.resolve());
    this.activeCopy ??= currentTransaction()
      .then(() => this.replaceFile(reserveBytes))
      .finally(() => {
        this.activeCopy = undefined;
        this.writeNext();
      });
    return this.activeCopy;
  }

  /** Waits until everything is durable, and closes the files. Closes all of `options.views`, too. */
  async close(): Promise<void> {
    while (this.activeCopy !== undefined) await this.activeCopy.catch(() => undefined);
    if (!this.isReadOnly) await this.flushed();
    this.closed = true;
    await Promise.all([this.views.closeAll(), this.file.close()]);
  }

  /** For an engine whose files were deleted: closes them when the current write is done and all views are closed. */
  async abandon(): Promise<void> {
    this.closed = true;
    this.pending = [];
    this.markDeleted(this.file);
    while (this.activeCopy !== undefined) await this.activeCopy.catch(() => undefined);
    while (this.isWriting) await this.nextFlush();
    await this.closeAfterViews(this.file);
  }

  private openFile(generation: Generation): StoreFile {
    const path = pathOf(this.directory, generation);
    if (this.isReadOnly) return generation.format.openReadOnly(path);
    assert(generation.format === SQLITE, "an lmdb store is converted before it is opened for writing");
    return SQLITE.open(path, this.onFailure);
  }

  private writeNext(): void {
    const isBusy = this.isWriting || this.activeCopy !== undefined;
    if (isBusy || this.isReadOnly || this.pending.length === 0 || this.failure !== undefined) return;
    this.isWriting = true;
    void this.write(nextTransaction(this.pending));
  }

  private async write(group: readonly PendingRows[]): Promise<void> {
    if (group.some(({ writes }) => writes.length > 0)) {
      const spaceIsReady = this.views.beforeWrite(this.file, group);
      if (spaceIsReady !== undefined) await spaceIsReady;
      const startedAt = performance.now();
      const { visible, flushed } = this.file.write(group.map(({ writes }) => writes));
      await visible;
      this.pending = this.pending.slice(group.length);
      await flushed;
      this.views.afterWrite();
      this.onCommit((performance.now() - startedAt) / 1000);
    } else this.pending = this.pending.slice(group.length);
    this._flushedCommits += group.length;
    this.isWriting = false;
    const waiting = [...this.flushWaiters, this.flushListener];
    this.flushWaiters = [];
    this.flushListener = undefined;
    for (const resume of waiting) resume?.();
    this.writeNext();
  }

  private nextFlush(): Promise<void> {
    return new Promise((resolve) => {
      this.flushWaiters.push(resolve);
    });
  }

  /**
   * Writes the next generation under a temporary name, and switches to it. Returns early, and ignores errors, if the
   * engine is abandoned meanwhile, because its files are then gone.
   */
  private async replaceFile(reserveBytes: () => number): Promise<void> {
    if (this.closed) return;
    const next = { number: this.generation.number + 1, format: SQLITE };
    const path = pathOf(this.directory, next);
    const temporary = `${path}.new`;
    try {
      removeDatabase(temporary, SQLITE);
      await this.copyTo(temporary, reserveBytes);
      renameDatabase({ from: temporary, to: path }, SQLITE);
    } catch (error) {
      if (this.closed) return;
      for (const file of [temporary, path]) removeDatabase(file, SQLITE);
      throw storageError(`defragment ${this.file.path}`, error);
    }
    await this.switchTo(next);
  }

  private async copyTo(path: string, reserveBytes: () => number): Promise<void> {
    const dataBytes = this.sizes().bytesInUse;
    const check = (): void =>
      requireSpaceForCopy(this.directory, { dataBytes, writtenBytes: sizeOf(path), reserveBytes: reserveBytes() });
    check();
    await copyRows(this.file, SQLITE.build(path), check);
  }

  /** The next startup may choose the new file, and would lose commits to the old one. So a failure stops the engine. */
  private async switchTo(next: Generation): Promise<void> {
    const old = this.file;
    try {
      this.file = this.openFile(next); // immediately, so that no other program can lock the file first
      this.generation = next;
      await sync(this.directory);
      removeDatabase(old.path, SQLITE);
    } catch (cause) {
      if (!this.closed) {
        const error = new StorageError(`cannot switch to ${pathOf(this.directory, next)}: ${messageOf(cause)}`, {
          cause,
        });
        this.onFailure(error);
        throw error;
      }
    }
    // Open views continue with the deleted file, whose space is freed when the last one is closed.
    this.markDeleted(old);
    const hasViews = this.views.of(old).length > 0;
    const closed = this.closeAfterViews(old);
    if (!hasViews) await closed;
  }

  private async closeAfterViews(file: StoreFile): Promise<void> {
    await Promise.all(this.views.of(file).map((view) => view.closed));
    await file.close();
  }

  private markDeleted(file: StoreFile): void {
    file.markDeleted?.();
    this.views.markDeleted(file);
  }
}
