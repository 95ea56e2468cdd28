// The lease ids that no put may grant.
//
// Problem: a lock's put grants its own lease. If a copy of that put arrives after the release, nothing refuses it:
//
//   entry 7   the client's second attempt creates lock/5 with lease 5
//   entry 8   the release revokes lease 5
//   entry 9   the first attempt, delayed by a proxy, creates both again, and blocks the lock for one TTL
//
// Idea: a client that has an attempt of unknown outcome bars the id when it revokes it. Entry 9 is then refused.
//
// Bars are rare, so no timer ends them. Each new one removes some whose time has passed.
import { bytesOf, textOf } from "./bytes.ts";
import type { LeaseId } from "./key-value.ts";
import { sortedBy } from "./sorted-map.ts";
import type { Row } from "./storage/engine.ts";
import type { WriteBuffer } from "./storage/write-buffer.ts";

/** The first cluster version that has them, puts that grant an ordinary lease, and `replacesLease`. */
export const BARS_VERSION = 6;

/** Rows of "meta": this prefix and the id, with the end as the value. Both are in decimal digits. */
const PREFIX = "bar/";
const REMOVALS_MAX = 100;

interface Bar {
  readonly id: LeaseId;
  /** On the cluster's clock. */
  readonly untilMs: number;
}

/** Whether a row of "meta" is a bar. */
export function isBar([key]: Row): boolean {
  return textOf(key).startsWith(PREFIX);
}

export class BarredIds {
  private readonly buffer: WriteBuffer;
  private readonly byId = sortedBy<LeaseId, Bar>((a, b) => Number(a - b));
  private readonly byEnd = sortedBy<Bar, undefined>((a, b) => a.untilMs - b.untilMs || Number(a.id - b.id));

  constructor(buffer: WriteBuffer) {
    this.buffer = buffer;
  }

  get size(): number {
    return this.byId.size;
  }

  has(id: LeaseId): boolean {
    return this.byId.has(id);
  }

  /** Takes a row of "meta" from a store that is being opened. Ignores those that aren't bars. */
  restore(row: Row): void {
    const [key, value] = row;
    if (isBar(row)) this.set({ id: BigInt(textOf(key).slice(PREFIX.length)), untilMs: Number(textOf(value)) });
  }

  /** Bars `id` for at least `barMs` after the cluster's time `timeMs`. */
  add(id: LeaseId, { timeMs, barMs }: { readonly timeMs: number; readonly barMs: number }): void {
    for (let left = REMOVALS_MAX; left > 0; left--) {
      const first = this.byEnd.minKey();
      if (first === undefined || first.untilMs >= timeMs) break;
      this.byEnd.delete(first);
      this.byId.delete(first.id);
      this.buffer.remove("meta", bytesOf(PREFIX + first.id));
    }
    const untilMs = Math.max(timeMs + barMs, this.byId.get(id)?.untilMs ?? 0);
    this.set({ id, untilMs });
    this.buffer.put("meta", bytesOf(PREFIX + id), bytesOf(`${untilMs}`));
  }

  clear(): void {
    this.byId.clear();
    this.byEnd.clear();
  }

  private set(bar: Bar): void {
    const replaced = this.byId.get(bar.id);
    if (replaced !== undefined) this.byEnd.delete(replaced);
    this.byId.set(bar.id, bar);
    this.byEnd.set(bar, undefined);
  }
}
