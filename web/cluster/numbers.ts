// Formatting of numbers and times.

const INTEGER_FORMAT = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });

/** Formats an integer, such as "9,841". */
export function count(value: number): string {
  return INTEGER_FORMAT.format(value);
}

/** Formats a count with a noun, such as "1 key" or "300 keys". */
export function pluralize(value: number, noun: string): string {
  return `${count(value)} ${noun}${value === 1 ? "" : "s"}`;
}

/** Formats a size, such as "788 KB". */
export function size(bytes: number): string {
  const units = ["B", "KB", "MB", "GB", "TB"];
  let [value, unit] = [bytes, 0];
  while (value >= 1000 && unit < units.length - 1) [value, unit] = [value / 1024, unit + 1];
  return `${short(value)} ${units[unit]}`;
}

/** Rounds to one decimal below 10, and to an integer otherwise: 2.61 becomes "2.6", and 26.1 becomes "26". */
export function short(value: number): string {
  return value < 10 ? String(Number(value.toFixed(1))) : count(value);
}

/** Formats a duration, such as "350 ms" or "5.1 s". */
export function duration(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  return ms < 120_000 ? `${short(ms / 1000)} s` : `${short(ms / 60_000)} min`;
}

/** Formats an age, such as "7 s ago" or "2 minutes ago". */
export function ago(ms: number): string {
  const seconds = Math.round(ms / 1000);
  if (seconds < 1) return "just now";
  if (seconds < 60) return `${seconds} s ago`;
  return `${pluralize(Math.round(seconds / 60), "minute")} ago`;
}

const WORDS = ["none", "one", "two", "three", "four", "five", "six"];

export function inWords(value: number): string {
  return WORDS[value] ?? count(value);
}
