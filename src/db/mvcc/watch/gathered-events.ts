// The events of one revision for one watcher, collected while the history is read in parts.
//
// A revision is delivered as a whole, and one range deletion can have a million events. As objects they would take half
// a gigabyte of heap, and each pass over them would block the event loop. So only the first events of a revision are
// kept as objects. That limit is per revision, not per watcher. The remaining events are encoded as they are read,
// after which a deletion takes the length of its key plus 10 bytes, outside the heap.
import { type EncodedEvents, type EventsResponse, type WatcherEvent, watchEventsBytes } from "./watch.ts";
import type { WatchStream } from "./watch-stream.ts";

export class GatheredEvents {
  /** The size of the events, which the stream counts until `release`. */
  bytes = 0;
  private readonly stream: WatchStream;
  private readonly events: WatcherEvent[] = [];
  /** The encoded events that follow `events`. */
  private rest: EncodedEvents[] | undefined;

  /** If the stream has no encoder, all events are kept as objects. */
  constructor(stream: WatchStream) {
    this.stream = stream;
  }

  /** Appends events. `isLong` means that at least `longRevisionEvents` events of the revision were read earlier. */
  add(events: readonly WatcherEvent[], { isLong }: { readonly isLong: boolean }): void {
    const { encode } = this.stream;
    if (encode === undefined || !isLong) {
      for (const event of events) this.events.push(event);
      this.count(watchEventsBytes(events));
      return;
    }
    this.rest ??= [];
    for (const encoded of encode(events)) {
      this.rest.push(encoded);
      this.count(encoded.bytes.length);
    }
  }

  /** Call this when the events have been queued or dropped. */
  release(): void {
    this.count(-this.bytes);
    this.stream.freeUnusedMemory();
  }

  private count(bytes: number): void {
    this.bytes += bytes;
    this.stream.gatheredBytes += bytes;
  }

  get all(): Pick<EventsResponse, "events" | "rest"> {
    const { events, rest } = this;
    return rest === undefined ? { events } : { events, rest };
  }
}
