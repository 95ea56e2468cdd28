// JSON serialization for results that contain ids. JSON.stringify throws for a bigint.

/**
 * Makes JSON.stringify write the bigint fields or items of `result` as decimal strings. The added `toJSON` method is
 * not enumerable, so the result still compares equal to a plain object or array.
 */
export function withJsonIds<Result extends object>(result: Result): Result {
  return Object.defineProperty(result, "toJSON", { value: toJSON, writable: true, configurable: true });
}

function toJSON(this: object): object {
  if ("toJSON" in BigInt.prototype) return this; // the application has chosen its own format
  const convert = (value: unknown): unknown => (typeof value === "bigint" ? String(value) : value);
  if (Array.isArray(this)) return this.map(convert);
  return Object.fromEntries(Object.entries(this).map(([name, value]) => [name, convert(value)]));
}
