// The lookup of a name from input in a plain object.

/** The record's value for `name`. `record[name]` would also find what every object inherits, such as "constructor". */
export function ownValue<Value>(record: Readonly<Record<string, Value>>, name: string): Value | undefined {
  return Object.hasOwn(record, name) ? record[name] : undefined;
}
