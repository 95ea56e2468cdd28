// Checks that several watchers receive the same events, exactly once and in order. To bound memory use, it discards
// events that every watcher has received.
import type { SeenEvent } from "../../../src/lab/full/judges/events.ts";

export interface HistoryOptions {
  readonly watchers: number;
  /** Called once for each event, in order. */
  readonly onEvent: (event: SeenEvent) => void;
  readonly onViolation: (what: string) => void;
}

/** Old events are discarded in batches of this size. */
const PORTION = 1000;

export class History {
  readonly #options: HistoryOptions;
  /** The number of events that each watcher has received, and the revision of its last event. */
  readonly #places: { events: number; revision: number }[];
  #recent: SeenEvent[] = [];
  /** How many events came before the first of `#recent`. */
  #dropped = 0;
  #keysOfRevision = new Set<string>();

  constructor(options: HistoryOptions) {
    this.#options = options;
    this.#places = Array.from({ length: options.watchers }, () => ({ events: 0, revision: 1 }));
  }

  /** The revision of the slowest watcher. */
  get revision(): number {
    return Math.min(...this.#places.map(({ revision }) => revision));
  }

  get events(): number {
    return this.#dropped + this.#recent.length;
  }

  tell(watcher: number, event: SeenEvent): void {
    const place = this.#places[watcher];
    if (place === undefined) throw new RangeError(`no watcher ${watcher}`);
    const due = this.#recent[place.events - this.#dropped];
    if (due === undefined) this.#append(event);
    else if (show(due) !== show(event))
      this.#options.onViolation(`watcher ${watcher}: event ${place.events} is ${show(event)}, should be ${show(due)}`);
    place.events++;
    place.revision = event.revision;
    this.#drop();
  }

  #append(event: SeenEvent): void {
    const newest = this.#recent.at(-1)?.revision ?? 0;
    if (event.revision > newest) this.#keysOfRevision = new Set();
    if (event.revision < newest || this.#keysOfRevision.has(event.key))
      this.#options.onViolation(`the history has ${show(event)} after revision ${newest}`);
    this.#keysOfRevision.add(event.key);
    this.#recent.push(event);
    this.#options.onEvent(event);
  }

  #drop(): void {
    const seen = Math.min(...this.#places.map(({ events }) => events)) - this.#dropped;
    if (seen <= PORTION) return;
    this.#recent = this.#recent.slice(seen - 1); // keep one old event for the order check
    this.#dropped += seen - 1;
  }
}

function show({ revision, type, key, value }: SeenEvent): string {
  return `${revision} ${type} ${key} ${value}`;
}
