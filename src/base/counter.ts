// Counter arithmetic, shared by the store and the client. A counter is a value that holds a decimal integer.

export type CounterRefusal = "not-a-counter" | "counter-overflow";

const [MINUS, ZERO] = [0x2d, 0x30];

/** Adds `delta` to a counter, treating a missing value as 0. The operands and the sum must be safe integers. */
export function addToCounter(value: Uint8Array | undefined, delta: number): number | CounterRefusal {
  const before = value === undefined ? 0 : parseDecimal(value);
  if (before === undefined) return "not-a-counter";
  const sum = before + delta;
  return [before, delta, sum].every(Number.isSafeInteger) ? sum : "counter-overflow";
}

/** Parses a decimal integer. A value outside the safe range loses precision, but never rounds into that range. */
function parseDecimal(text: Uint8Array): number | undefined {
  const first = text[0] === MINUS ? 1 : 0;
  if (text.length === first) return undefined;
  let magnitude = 0;
  for (let at = first; at < text.length; at++) {
    const digit = (text[at] ?? 0) - ZERO;
    if (digit < 0 || digit > 9) return undefined;
    magnitude = 10 * magnitude + digit;
  }
  return first === 0 ? magnitude : 0 - magnitude; // never -0
}
