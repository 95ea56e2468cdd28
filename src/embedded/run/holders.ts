// The record of which process holds which locks, for `releaseOnExit`.
//
// Problem: a program and its member may be killed together, so the record must be in a file. But a write for each lock
// would be slow.
//
// Idea: a thread takes the ids of its locks' leases from a series, in which all ids have the same 43 random high bits.
// Before the first grant, it appends the series to a file that is named after its process. The file isn't synced:
// without it, the locks expire after their TTL.
//
// Version 0.3.0 has an empty file for each series instead, with the series in its name.
import { appendFileSync, type BigIntStats, readdirSync, statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import path from "node:path";
import { assert, messageOf } from "../../base/index.ts";
import { warnOnce } from "../../client/internal/index.ts";
import { inheritOwnerNow } from "../../platform/files/index.ts";
import { nameOf, ownIdentity, type ProcessIdentity } from "./process-identity.ts";

export interface Holder extends ProcessIdentity {
  readonly file: string;
}

const COUNTER_BITS = 20n;
const NAME = /^holder-(?:([0-9a-f]{1,11})-)?([1-9]\d{0,8})-(\d+)-([0-9a-f]+)$/;
/** A full disk may cut a line off, so each has a fixed length, and begins with its line break. */
const SERIES_DIGITS = 11;
const LINE = /^[0-9a-f]{11}$/gm;

export function seriesOf(lease: bigint): bigint {
  return lease >> COUNTER_BITS;
}

/** The source of one thread's lease ids. */
export class LockLeases {
  #next = 0n;
  #series = "";
  #process = "";
  /** The files that have the series, by path. After a deletion, another thread may create one without it. */
  readonly #recorded = new Map<string, string>();
  readonly #firstCount: bigint;

  /** Each series counts from `firstCount`. Tests set it to reach the end of a series without issuing a million ids. */
  constructor({ firstCount = 0n } = {}) {
    this.#firstCount = firstCount;
  }

  /** A new id, whose series is recorded in the directory `run`; without `readsLists`, as a member of 0.3.0 needs it. */
  issueId(run: string, { readsLists }: { readonly readsLists: boolean }): bigint {
    if (BigInt.asUintN(Number(COUNTER_BITS), this.#next) === 0n) this.#beginSeries();
    try {
      this.#record(path.join(run, `holder-${readsLists ? "" : `${this.#series}-`}${this.#process}`));
    } catch (error) {
      warnOnce("releaseOnExit: a lock would stay until its TTL", () => `: ${messageOf(error)}`);
    }
    assert(seriesOf(this.#next) === BigInt(`0x${this.#series}`), "a lock's lease is of the recorded series");
    return this.#next++;
  }

  #record(file: string): void {
    const found = statSync(file, { bigint: true, throwIfNoEntry: false });
    if (found !== undefined && this.#recorded.get(file) === incarnationOf(found)) return;
    try {
      appendFileSync(file, `\n${this.#series}`);
    } finally {
      inheritOwnerNow(file);
    }
    this.#recorded.set(file, incarnationOf(statSync(file, { bigint: true })));
  }

  #beginSeries(): void {
    const [random = 0n] = crypto.getRandomValues(new BigUint64Array(1));
    const series = seriesOf(random >> 1n) || 1n;
    this.#next = (series << COUNTER_BITS) + this.#firstCount;
    this.#series = series.toString(16).padStart(SERIES_DIGITS, "0");
    assert(this.#series.length === SERIES_DIGITS, "a series fits its line");
    this.#process = nameOf(ownIdentity());
    this.#recorded.clear();
  }
}

function incarnationOf({ ino, birthtimeNs }: BigIntStats): string {
  return `${ino} ${birthtimeNs}`;
}

/** Throws system errors. */
export function holdersIn(run: string): readonly Holder[] {
  return readdirSync(run).flatMap((name) => {
    const [, , pid, startedAt = "", scope = ""] = NAME.exec(name) ?? [];
    return pid === undefined ? [] : { pid: Number(pid), startedAt, scope, file: path.join(run, name) };
  });
}

/** The series that a holder has recorded. Rejects with system errors. */
export async function readSeries({ file }: Holder): Promise<readonly bigint[]> {
  const [, named] = NAME.exec(path.basename(file)) ?? [];
  const texts = named === undefined ? ((await readFile(file, "latin1")).match(LINE) ?? []) : [named];
  return texts.map((text) => BigInt(`0x${text}`)).filter((series) => series !== 0n);
}
