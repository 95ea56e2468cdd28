// The events of one revision for one watcher, collected while the history is read in parts.
//
// A revision is delivered as a whole, and one range deletion can have a million events. As objects they would take half
// a gigabyte of heap, and each pass over them would block the event loop. So only the first events of a revision are
// kept as objects. That limit is per revision, not per watcher. The remaining events are encoded as they are read,
// after which a deletion takes the length of its key plus 10 bytes, outside the heap.
import type { EncodedEvents, EventsEncoder, EventsResponse, WatcherEvent } from "./watch.ts";

export class GatheredEvents {
  /** The size of the previous values in the events. */
  previousBytes = 0;
  private readonly encode: EventsEncoder | undefined;
  private readonly events: WatcherEvent[] = [];
  /** The encoded events that follow `events`. */
  private rest: EncodedEvents[] | undefined;

  /** Without `encode`, all events are kept as objects. */
  constructor(encode: EventsEncoder | undefined) {
    this.encode = encode;
  }

  /** Appends events. `isLong` means that at least `longRevisionEvents` events of the revision were read earlier. */
  add(events: readonly WatcherEvent[], { isLong }: { readonly isLong: boolean }): void {
    for (const { prevKv } of events) this.previousBytes += prevKv?.value.length ?? 0;
    if (this.encode === undefined || !isLong) {
      for (const event of events) this.events.push(event);
    } else {
      this.rest ??= [];
      this.rest.push(...this.encode(events));
    }
  }

  get all(): Pick<EventsResponse, "events" | "rest"> {
    const { events, rest } = this;
    return rest === undefined ? { events } : { events, rest };
  }
}
