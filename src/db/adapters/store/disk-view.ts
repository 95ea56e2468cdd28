// Reads from a DiskEngine: the rows of the file, overlaid with the commits that aren't visible in it yet.
import {
  type Bounds,
  type EngineReader,
  type EngineView,
  findWrite,
  type Row,
  rowsWithin,
  type Table,
  type ViewAbortedError,
  type Write,
} from "../../mvcc/index.ts";
import { StorageError } from "../../wal/index.ts";
import type { PendingRows } from "./pending-rows.ts";

/** The file, and the pending commits on top of it. */
interface Source<Reader = EngineReader> {
  readonly file: Reader;
  readonly pending: readonly PendingRows[];
}

/** A row as of the newest commit. */
export function getFrom({ file, pending }: Source, table: Table, key: Uint8Array): Uint8Array | undefined {
  const write = newestWrite(pending, table, key);
  return write === undefined ? file.get(table, key) : write.value;
}

/** Implements `EngineReader.getBatch`, as of the newest commit. */
export function batchFrom(
  { file, pending }: Source,
  table: Table,
  keys: readonly Uint8Array[],
): readonly (Uint8Array | undefined)[] {
  const stored = file.getBatch?.(table, keys) ?? [];
  return keys.map((key, index) => {
    const write = newestWrite(pending, table, key);
    return write === undefined ? stored[index] : write.value;
  });
}

function newestWrite(pending: readonly PendingRows[], table: Table, key: Uint8Array): Write | undefined {
  for (let at = pending.length - 1; at >= 0; at--) {
    const found = findWrite(pending[at]?.sorted(table) ?? [], key);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Rows in the order of their keys, as of the newest commit. */
export function rangeFrom({ file, pending }: Source, table: Table, bounds: Bounds): Iterable<Row> {
  let rows: Iterable<Row> = file.range(table, bounds);
  for (const commit of pending) rows = rowsWithin(rows, commit.sorted(table), bounds);
  return rows;
}

/** A read-only snapshot of an engine. It closes itself after a period without reads; later reads throw StorageError. */
export class DiskView implements EngineView {
  private source: Source<EngineView> | undefined;
  private readonly timer: NodeJS.Timeout;
  private wasRead = false;
  private abortError: ViewAbortedError | undefined;
  private readonly onClose: () => void;
  readonly closed: Promise<void>;
  private resolveClosed: () => void = () => undefined;

  constructor(source: Source<EngineView>, idleMsMax: number, onClose: () => void) {
    this.source = source;
    this.onClose = onClose;
    this.timer = setTimeout(() => this.closeUnlessRead(), idleMsMax).unref();
    this.closed = new Promise((resolve) => {
      this.resolveClosed = resolve;
    });
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    return getFrom(this.requireOpen(), table, key);
  }

  *range(table: Table, bounds: Bounds): Generator<Row, void, undefined> {
    const source = this.requireOpen();
    for (const row of rangeFrom(source, table, bounds)) {
      yield row;
      const hasMoved = this.requireOpen() !== source;
      if (hasMoved) return yield* this.range(table, { ...bounds, from: Uint8Array.of(...row[0], 0) });
    }
  }

  /** Releases the engine's file, and continues with `copy`, which has all rows of this view. The caller closes `copy`. */
  moveTo(copy: EngineReader): void {
    this.requireOpen().file.close();
    const file = { get: copy.get.bind(copy), range: copy.range.bind(copy), close: () => undefined };
    this.source = { file, pending: [] };
  }

  close(): void {
    if (this.source === undefined) return;
    clearTimeout(this.timer);
    this.source.file.close();
    this.source = undefined;
    this.onClose();
    this.resolveClosed();
  }

  /** Closes the view, and makes later reads throw `error`. */
  abort(error: ViewAbortedError): void {
    this.abortError = error;
    this.close();
  }

  /** The timeout counts idle time only, because sending a store to a follower may take hours. */
  private closeUnlessRead(): void {
    if (!this.wasRead) return this.close();
    this.wasRead = false;
    this.timer.refresh();
  }

  /** Throws if the view was aborted, or was closed by its user or by the timeout. */
  private requireOpen(): Source<EngineView> {
    if (this.abortError !== undefined) throw this.abortError;
    if (this.source === undefined) throw new StorageError("this view of the store is closed, or was open for too long");
    this.wasRead = true;
    return this.source;
  }
}
