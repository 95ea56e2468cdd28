// The record of which process holds which locks, for `releaseOnExit`.
//
// Problem: a program and its member may be killed together, so the record must be in a file. But a write for each lock
// would be slow.
//
// Idea: a process takes the ids of its locks' leases from a series, in which all ids have the same 43 random high bits.
// Before the first grant, it creates an empty file whose name has the series and the process. The file isn't synced:
// without it, the locks expire after their TTL.
import { existsSync, writeFileSync } from "node:fs";
import { readdir } from "node:fs/promises";
import path from "node:path";
import { messageOf } from "../../base/index.ts";
import { warnOnce } from "../../client/internal/index.ts";
import { ownIdentity, type ProcessIdentity } from "./process-identity.ts";

export interface Holder extends ProcessIdentity {
  readonly series: bigint;
  readonly file: string;
}

const COUNTER_BITS = 20n;
const NAME = /^holder-([0-9a-f]{1,11})-([1-9]\d{0,8})-(\d+)-([0-9a-f]+)$/;

export function seriesOf(lease: bigint): bigint {
  return lease >> COUNTER_BITS;
}

/** The source of one process's lease ids. */
export class LockLeases {
  #next = 0n;
  #name = "";

  /** A new id, whose series is recorded in the directory `run`. */
  nextIn(run: string): bigint {
    if (BigInt.asUintN(Number(COUNTER_BITS), this.#next) === 0n) this.#beginSeries();
    const file = path.join(run, this.#name);
    try {
      if (!existsSync(file)) writeFileSync(file, "");
    } catch (error) {
      warnOnce("releaseOnExit: a lock would stay until its TTL", () => `: ${messageOf(error)}`);
    }
    return this.#next++;
  }

  #beginSeries(): void {
    const [random = 0n] = crypto.getRandomValues(new BigUint64Array(1));
    const series = seriesOf(random >> 1n) || 1n;
    const { pid, startedAt, scope } = ownIdentity();
    this.#next = series << COUNTER_BITS;
    this.#name = `holder-${series.toString(16)}-${pid}-${startedAt}-${scope}`;
  }
}

/** Rejects with system errors. */
export async function holdersIn(run: string): Promise<readonly Holder[]> {
  return (await readdir(run)).flatMap((name) => {
    const [, series, pid, startedAt = "", scope = ""] = NAME.exec(name) ?? [];
    if (series === undefined) return [];
    return { series: BigInt(`0x${series}`), pid: Number(pid), startedAt, scope, file: path.join(run, name) };
  });
}
