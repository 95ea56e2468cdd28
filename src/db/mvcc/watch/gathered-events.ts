// The events of one revision for one watcher, collected while the history is read in parts.
//
// A revision is delivered as a whole, and one deletion can have a million events. As objects they would take half a
// gigabyte of the heap, and each pass over them would block the event loop. So only the revision's first events are
// kept as objects, however many watchers share them. The others are encoded as they are read: a deleted key then takes
// its length plus 10 bytes, outside the heap.
import type { EncodedEvents, EventsEncoder, EventsResponse, WatcherEvent } from "./watch.ts";

/** A revision is long once this many of its events have been read. */
export const LONG_REVISION_EVENTS = 1000;

export class GatheredEvents {
  private readonly encode: EventsEncoder | undefined;
  private readonly events: WatcherEvent[] = [];
  private rest: EncodedEvents[] | undefined;

  /** Without `encode`, all events are kept as objects. */
  constructor(encode: EventsEncoder | undefined) {
    this.encode = encode;
  }

  add(events: readonly WatcherEvent[], { isLong }: { readonly isLong: boolean }): void {
    if (this.encode === undefined || !isLong) {
      for (const event of events) this.events.push(event);
    } else {
      this.rest ??= [];
      this.rest.push(...this.encode(events));
    }
  }

  get all(): Pick<EventsResponse, "events" | "rest"> {
    return { events: this.events, ...(this.rest !== undefined && { rest: this.rest }) };
  }
}
