// Safe property lookup for untrusted names.

/** Returns the record's own property `name`, ignoring inherited properties such as "constructor". */
export function ownValue<Value>(record: Readonly<Record<string, Value>>, name: string): Value | undefined {
  return Object.hasOwn(record, name) ? record[name] : undefined;
}
