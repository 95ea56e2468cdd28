// Finds the keys that a read-only member would have deleted by now, if it could write.
//
// A key with a TTL expires at its deadline in cluster time. An ordinary lease gets a new TTL at startup, as it does from
// a new leader, and then runs out, because a read-only member rejects renewals.
//
// The store never changes, so the set of expired keys only grows. Each query first adds the keys that have expired since
// the previous one.
import type { Clock, Steps } from "../../base/index.ts";
import { COST, type KeyInterval, KeySet, type LeaseId, StepBudget, type Store } from "../mvcc/index.ts";
import { LeaseClock } from "../replica/index.ts";

type LeasedStore = Pick<Store, "keyLeases" | "ordinaryLeases" | "iterateLeaseKeys">;

interface Timing {
  readonly clock: Pick<Clock, "now">;
  /** The cluster time minus the time of `clock`. */
  readonly offsetMs: number;
  /** The time that is added to each ordinary lease. */
  readonly graceMs: number;
}

export class ExpiredKeys {
  private readonly keys = new KeySet();
  /** Shared by all queries, so that a cancelled query loses no key. */
  private readonly collector: Iterator<"busy" | "current", never>;

  constructor(store: LeasedStore, timing: Timing) {
    const ordinary = new LeaseClock(store.ordinaryLeases(), { now: timing.clock.now(), graceMs: timing.graceMs });
    this.collector = this.collect(store, ordinary, timing);
  }

  /** Returns a function that tells whether a range contains a key that has expired by now. */
  *finder(): Steps<(range: KeyInterval) => boolean> {
    const budget = new StepBudget();
    while (this.collector.next().value === "busy") if (budget.spend(COST.changeKey)) yield;
    return (range) => this.keys.hasKeyIn(range);
  }

  /** Adds one expired lease or key per iteration, and yields "current" whenever there is none left. */
  private *collect(
    store: LeasedStore,
    ordinary: LeaseClock,
    { clock, offsetMs }: Timing,
  ): Generator<"busy" | "current", never> {
    const keyLeases = store.keyLeases.inDeadlineOrder();
    let earliest = keyLeases.next().value;
    const takeExpired = (now: number): LeaseId | undefined => {
      if (earliest === undefined || earliest.deadlineMs >= now + offsetMs) return ordinary.takeExpired(now, 1)[0];
      const { id } = earliest;
      earliest = keyLeases.next().value;
      return id;
    };
    for (;;) {
      const lease = takeExpired(clock.now());
      yield lease === undefined ? "current" : "busy";
      if (lease === undefined) continue;
      for (const key of store.iterateLeaseKeys(lease)) {
        this.keys.add(key);
        yield "busy";
      }
    }
  }
}
