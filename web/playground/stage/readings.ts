// Stores the simulator's samples of member state for lookup by time: election timers, votes, stored values, and entries
// that had no effect.
import type { GaugeReading } from "../../../src/lab/simulator/index.ts";

interface EntryId {
  readonly index: number;
  readonly term: number;
}

export class Readings {
  readonly #byMember = new Map<string, GaugeReading[]>();
  /** When an entry was first applied without effect. */
  readonly #ineffectiveSince = new Map<string, number>();

  /** Adds a reading. Readings must be added in chronological order. */
  add(reading: GaugeReading): void {
    const known = this.#byMember.get(reading.replica);
    if (known === undefined) this.#byMember.set(reading.replica, [reading]);
    else known.push(reading);
    for (const name of reading.ineffective.map(entryKey)) {
      if (!this.#ineffectiveSince.has(name)) this.#ineffectiveSince.set(name, reading.at);
    }
  }

  latestAt(member: string, ms: number): GaugeReading | undefined {
    return this.#byMember.get(member)?.findLast(({ at }) => at <= ms);
  }

  /** Whether any member has applied this entry by time `ms` without changing a key. */
  isIneffective(entry: EntryId, ms: number): boolean {
    return (this.#ineffectiveSince.get(entryKey(entry)) ?? Number.POSITIVE_INFINITY) <= ms;
  }
}

function entryKey({ index, term }: EntryId): string {
  return `${index}@${term}`;
}
