// Generates large values, each made of a unique ID, a length, and deterministic filler. The evidence stores only the
// ID, yet a corrupted byte is still detected.

const LARGE_VALUE_HEADER = /^(\S+) (\d+) \|/;

/** A sequence of increasing numbers, so that the filler never repeats. */
let filler = "";

export function largeValue(id: string, length: number): string {
  while (filler.length < length) filler += `${filler.length.toString(36)},`;
  return `${id} ${length} |${filler.slice(0, length)}|${id}`;
}

/** Reduces an intact large value to its ID. Any other value is flagged as damaged, or truncated to 200 characters. */
export function reducedValue(value: string): string {
  const [, id, length] = LARGE_VALUE_HEADER.exec(value) ?? [];
  if (id === undefined) return value.slice(0, 200);
  return Number(length) < value.length && value === largeValue(id, Number(length)) ? id : `${id}, damaged`;
}
