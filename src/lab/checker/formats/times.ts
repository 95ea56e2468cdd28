// Parses and compares timestamps without losing precision. Go's UnixNano needs 61 bits but a double has only 53, so
// timestamps that do not fit are kept as strings and compared exactly.

import { exactNumber } from "./exact-numbers.ts";

/** A timestamp. It is kept as a string of digits if a double would round it. */
export type Time = number | string;

const DECIMAL = /^(?<sign>-?)(?<whole>\d+)(?:\.(?<fraction>\d+))?(?:[eE](?<exponent>[+-]?\d+))?$/;

/** The largest exponent that a timestamp may have. Larger ones would make huge integers. */
const EXPONENT_MAX = 400;

/**
 * Converts a JSON or EDN value to a timestamp, or returns undefined. Numeric strings are accepted, because 64-bit
 * integers are often encoded as strings.
 */
export function timeOf(value: unknown): Time | undefined {
  if (typeof value === "number") return Number.isFinite(value) ? value : undefined;
  if (typeof value !== "string" || !DECIMAL.test(value) || !Number.isFinite(Number(value))) return undefined;
  return exactNumber(value);
}

/** Negative, 0 or positive, as `left` is earlier, the same or later. */
export function compareTimes(left: Time, right: Time): number {
  // Rounding never changes an order, it only makes times equal.
  const difference = Number(left) - Number(right);
  if (difference !== 0 || left === right || (typeof left === "number" && typeof right === "number")) return difference;
  const [a, b] = [decimalOf(left), decimalOf(right)];
  const scale = Math.max(a.scale, b.scale);
  const exact = a.digits * 10n ** BigInt(scale - a.scale) - b.digits * 10n ** BigInt(scale - b.scale);
  return exact === 0n ? 0 : exact < 0n ? -1 : 1;
}

/** Maps timestamps to numbers with the same order. Returns their ranks if any timestamp is a string. */
export function toComparableTimes(times: readonly Time[]): readonly number[] {
  if (times.every((time) => typeof time === "number")) return times;
  const sorted = Array.from(times.keys()).sort((left, right) => compareTimes(times[left] ?? 0, times[right] ?? 0));
  const ranks = new Array<number>(times.length).fill(0);
  let rank = 0;
  sorted.forEach((index, position) => {
    const before = sorted[position - 1];
    if (before !== undefined && compareTimes(times[before] ?? 0, times[index] ?? 0) !== 0) rank += 1;
    ranks[index] = rank;
  });
  return ranks;
}

/** The time as `digits` / 10^`scale`. */
function decimalOf(time: Time): { readonly digits: bigint; readonly scale: number } {
  const { sign = "", whole = "0", fraction = "", exponent = "0" } = DECIMAL.exec(String(time))?.groups ?? {};
  const power = Math.max(Math.min(Number(exponent), EXPONENT_MAX), -EXPONENT_MAX);
  const digits = BigInt(`${sign}${whole}${fraction}`);
  const scale = fraction.length - power;
  return scale >= 0 ? { digits, scale } : { digits: digits * 10n ** BigInt(-scale), scale: 0 };
}
