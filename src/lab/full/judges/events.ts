// Checks of sequences of watch events, shared with the tests of real processes. Each returns one line per finding.

/** One change of one key, as a watcher received it. */
export interface SeenEvent {
  readonly revision: number;
  readonly type: "put" | "delete";
  readonly key: string;
  readonly value: string;
}

/** Revisions never decrease, and a key changes at most once in a revision. */
export function eventsOutOfOrder(log: readonly SeenEvent[]): readonly string[] {
  const found: string[] = [];
  let newest = 0;
  let keys = new Set<string>();
  for (const { revision, key } of log) {
    if (revision > newest) keys = new Set();
    if (revision < newest || keys.has(key))
      found.push(`the history has ${key} of revision ${revision} after ${newest}`);
    keys.add(key);
    newest = Math.max(newest, revision);
  }
  return found.slice(0, 5);
}

/** Reports the first difference between the received `events` and the expected events, `expected`. */
export function eventsDifferFrom(expected: readonly SeenEvent[], events: readonly SeenEvent[]): readonly string[] {
  const at = Array.from({ length: Math.max(expected.length, events.length) }).findIndex(
    (_, index) => show(expected[index]) !== show(events[index]),
  );
  return at === -1 ? [] : [`event ${at} should be ${show(expected[at])}, is ${show(events[at])}`];
}

function show(event: SeenEvent | undefined): string {
  return event === undefined ? "missing" : `${event.revision} ${event.type} ${event.key} ${event.value}`;
}

/** The revisions at which each value was put. */
export function revisionsByValue(log: readonly SeenEvent[]): ReadonlyMap<string, readonly number[]> {
  const puts = log.filter(({ type }) => type === "put");
  const byValue = Map.groupBy(puts, ({ value }) => value);
  return new Map(Array.from(byValue, ([value, events]) => [value, events.map(({ revision }) => revision)]));
}

/** The keys and values after all events. */
export function valuesAfter(log: readonly SeenEvent[]): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  for (const { type, key, value } of log) {
    if (type === "put") values.set(key, value);
    else values.delete(key);
  }
  return values;
}

/** Reports the keys whose values differ from the result of replaying the events. */
export function valuesDifferFrom(log: readonly SeenEvent[], values: ReadonlyMap<string, string>): readonly string[] {
  const expected = valuesAfter(log);
  return [...new Set([...expected.keys(), ...values.keys()])]
    .filter((key) => expected.get(key) !== values.get(key))
    .map((key) => `${key} is ${values.get(key) ?? "absent"}, should be ${expected.get(key) ?? "absent"}`);
}
