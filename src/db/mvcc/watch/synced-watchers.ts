// A set of watchers at the same position in the history, indexed so that an event finds the watchers of its key.
import { type KeyText, textOf } from "../bytes.ts";
import { inRange } from "../key-index.ts";
import type { KeyEvent } from "../requests.ts";
import { IntervalTree } from "./interval-tree.ts";
import { type WatchFilter, wantsType } from "./watch.ts";

/** Keeps single-key watchers (whose range has no `to`) in a map by key, and range watchers in an interval tree. */
export class SyncedWatchers<Watcher extends WatchFilter> {
  private readonly ofKeys = new Map<KeyText, Set<Watcher>>();
  /** All range watchers. `byRange` holds the same watchers, grouped by their range. */
  private readonly ofRanges = new Set<Watcher>();
  private readonly byRange = new IntervalTree<Set<Watcher>>();

  add(watcher: Watcher): void {
    const { from, to } = watcher.range;
    if (to !== undefined) {
      this.ofRanges.add(watcher);
      const group = this.byRange.get({ from, to });
      if (group === undefined) this.byRange.add({ from, to }, new Set([watcher]));
      else group.add(watcher);
      return;
    }
    const group = this.ofKeys.get(from);
    if (group === undefined) this.ofKeys.set(from, new Set([watcher]));
    else group.add(watcher);
  }

  delete(watcher: Watcher): void {
    const { from, to } = watcher.range;
    if (to !== undefined) {
      this.ofRanges.delete(watcher);
      const group = this.byRange.get({ from, to });
      if (group === undefined) return;
      group.delete(watcher);
      if (group.size === 0) this.byRange.delete({ from, to });
      return;
    }
    const group = this.ofKeys.get(from);
    if (group === undefined) return;
    group.delete(watcher);
    if (group.size === 0) this.ofKeys.delete(from);
  }

  has(watcher: Watcher): boolean {
    return this.ofRanges.has(watcher) || this.ofKeys.get(watcher.range.from)?.has(watcher) === true;
  }

  *all(): Generator<Watcher, void, undefined> {
    yield* this.ofRanges;
    for (const watchers of this.ofKeys.values()) yield* watchers;
  }

  clear(): void {
    this.ofRanges.clear();
    this.byRange.clear();
    this.ofKeys.clear();
  }

  /**
   * Calls `notify` for each watcher that matches some of `events`, with the matching events in order. A watcher that
   * matches all events receives the `events` array itself, not a copy. `notify` may delete the watcher.
   */
  forMatching(events: readonly KeyEvent[], notify: (watcher: Watcher, wanted: readonly KeyEvent[]) => void): void {
    if (this.ofKeys.size === 0 && this.ofRanges.size === 0) return;
    const [first] = events;
    if (events.length === 1 && first !== undefined) {
      // All watchers of a single event share one array. watch-encoding.ts recognizes it, and encodes the event once.
      this.forEach(first, (watcher) => notify(watcher, events));
      return;
    }
    const keyed = events.map((event) => ({ event, key: textOf(event.kv.key) }));

    // Single-key watchers: look up the key of each event.
    const eventsByWatcher = new Map<Watcher, KeyEvent[]>();
    for (const { event, key } of keyed) {
      for (const watcher of this.ofKeys.get(key) ?? [])
        if (wantsType(watcher.request, event.type)) addMatch(eventsByWatcher, watcher, event);
    }
    for (const [watcher, wanted] of eventsByWatcher) notify(watcher, wanted.length === events.length ? events : wanted);

    // Range watchers: search the tree once for all keys, and then select each watcher's events.
    if (this.ofRanges.size === 0) return;
    const keys = keyed.map(({ key }) => key).sort();
    // The defaults apply only if there are no events, in which case no watcher matches.
    const wantedBy = selectorOf(events, keyed, { lowest: keys[0] ?? "", highest: keys.at(-1) ?? "" });
    for (const watcher of this.byRange.containing(keys).flatMap((group) => [...group])) {
      const wanted = wantedBy(watcher);
      if (wanted.length > 0) notify(watcher, wanted.length === events.length ? events : wanted);
    }
  }

  /** Calls `act` for each watcher that matches one event. */
  private forEach({ type, kv }: KeyEvent, act: (watcher: Watcher) => void): void {
    const key = textOf(kv.key);
    for (const watcher of this.ofKeys.get(key) ?? []) if (wantsType(watcher.request, type)) act(watcher);
    for (const group of this.byRange.containing([key]))
      for (const watcher of group) if (wantsType(watcher.request, type)) act(watcher);
  }
}

/**
 * Returns a function that selects the events that match a range watcher. If the range contains both the lowest and the
 * highest key, no other key needs checking. That is the usual case for the adjacent keys of a large deletion.
 */
function selectorOf(
  events: readonly KeyEvent[],
  keyed: readonly { readonly event: KeyEvent; readonly key: KeyText }[],
  { lowest, highest }: { readonly lowest: KeyText; readonly highest: KeyText },
): (watcher: WatchFilter) => readonly KeyEvent[] {
  return ({ range, request }) => {
    const isFiltered = request.noPut === true || request.noDelete === true;
    if (!isFiltered && inRange(range, lowest) && inRange(range, highest)) return events;
    return keyed
      .filter(({ event, key }) => inRange(range, key) && wantsType(request, event.type))
      .map(({ event }) => event);
  };
}

function addMatch<Watcher>(matching: Map<Watcher, KeyEvent[]>, watcher: Watcher, event: KeyEvent): void {
  const wanted = matching.get(watcher);
  if (wanted === undefined) matching.set(watcher, [event]);
  else wanted.push(event);
}
