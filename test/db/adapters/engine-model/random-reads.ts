// Random reads from an engine or a view, which are compared with the model.
import { type Prng, runAllSteps, type Steps } from "../../../../src/base/index.ts";
import {
  type Bounds,
  type Engine,
  type EngineReader,
  type EngineView,
  type Row,
  TABLES,
  type Table,
} from "../../../../src/db/mvcc/index.ts";
import { assertSameRows, assertSameState, hex, Model } from "./model.ts";
import { randomKey } from "./random-writes.ts";

/** Compares the reads of one engine or view with the model. */
export class ReadChecker {
  private readonly name: string;
  private readonly reader: EngineReader;
  private readonly model: Model;

  constructor(name: string, reader: EngineReader, model: Model) {
    this.name = name;
    this.reader = reader;
    this.model = model;
  }

  checkGet(table: Table, key: Uint8Array): void {
    const rowsOf = (reader: EngineReader): Row[] => {
      const value = reader.get(table, key);
      return value === undefined ? [] : [[key, value]];
    };
    assertSameRows(`${this.name}, get from table ${table}`, {
      actual: rowsOf(this.reader),
      expected: rowsOf(this.model),
    });
  }

  /** A batch may leave out any row, but the values that it returns must be right. */
  private checkBatch(table: Table, keys: readonly Uint8Array[]): void {
    const values = this.reader.getBatch?.(table, keys) ?? [];
    for (const [index, key] of keys.entries()) {
      const value = values[index];
      if (value === undefined) continue;
      const expected = this.model.range(table, { from: key, to: Uint8Array.of(...key, 0) });
      assertSameRows(`${this.name}, batch from table ${table}`, { actual: [[key, value]], expected });
    }
  }

  /** Checks a few gets, a batch, and a range that may be abandoned before its end. */
  checkRandomReads(random: Prng): void {
    const table = random.pick(TABLES);
    for (const key of this.chooseKeys(random, table, 5)) this.checkGet(table, key);
    this.checkBatch(table, this.chooseKeys(random, table, 10));
    const scan = this.scan(random);
    scan.next();
    scan.return();
  }

  /** Checks a random range, and pauses at random rows. */
  *scan(random: Prng): Steps<void> {
    const table = random.pick(TABLES);
    const bounds = this.chooseBounds(random, table);
    const context = `${this.name}, range [${bounds.from && hex(bounds.from)}, ${bounds.to && hex(bounds.to)}) of table ${table}`;
    const remaining = this.model.range(table, bounds);
    const rowsPerStep = random.pick([1, 10, 100, 1000]);
    const rows: Row[] = [];
    for (const row of this.reader.range(table, bounds)) {
      rows.push(row);
      if (rows.length < rowsPerStep) continue;
      assertSameRows(context, { actual: rows.splice(0), expected: remaining.splice(0, rowsPerStep) });
      yield;
    }
    assertSameRows(context, { actual: rows, expected: remaining });
  }

  checkAllRows(): void {
    assertSameState(this.name, this.reader, this.model);
  }

  private chooseBounds(random: Prng, table: Table): Bounds {
    const keys = this.chooseKeys(random, table, 2).sort(Buffer.compare);
    const [from, to] = random.chance(0.05) ? keys.reverse() : keys;
    return { ...(from && random.chance(0.7) && { from }), ...(to && random.chance(0.7) && { to }) };
  }

  /** Chooses both existing and missing keys. */
  private chooseKeys(random: Prng, table: Table, length: number): Uint8Array[] {
    const keys = this.model.keys(table);
    return Array.from({ length }, () => {
      if (keys.length === 0) return randomKey(random);
      return random.chance(0.6) ? random.pick(keys) : randomKey(random, random.pick(keys));
    });
  }
}

/** A view with two range iterators that stay open while the engine changes. */
export class CheckedView {
  private readonly view: EngineView;
  private readonly checker: ReadChecker;
  private readonly random: Prng;
  private scans: Steps<void>[];

  constructor(engine: Engine, model: Model, random: Prng) {
    this.view = engine.view();
    this.checker = new ReadChecker(`view of commit ${engine.commits}`, this.view, Model.copyOf(model));
    this.random = random;
    this.scans = [this.checker.scan(random), this.checker.scan(random)];
  }

  continueReading(): void {
    this.checker.checkRandomReads(this.random);
    this.scans = this.scans.map((scan) => (scan.next().done ? this.checker.scan(this.random) : scan));
  }

  /** Sometimes leaves the iterators unfinished, as a cancelled backup does. */
  checkAndClose(): void {
    this.checker.checkAllRows();
    if (this.random.chance(0.7)) for (const scan of this.scans) runAllSteps(scan);
    this.view.close();
  }
}
