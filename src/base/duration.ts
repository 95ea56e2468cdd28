// Durations in Go's syntax, which the flags of etcd and etcdctl use.

const UNIT_MS: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  μs: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
};

// The micro signs are escaped: one Greek letter in a regular expression makes V8 store the whole bundle with two bytes
// per character.
const PART = /(\d+(?:\.\d*)?|\.\d+)(ns|us|\u00b5s|\u03bcs|ms|s|m|h)/g;

/**
 * Parses a duration such as "1h30m", "100ms" or "0" into milliseconds. Returns undefined for an invalid or negative
 * duration.
 */
export function parseDurationMs(text: string): number | undefined {
  if (text === "0") return 0;
  if (text === "" || text.replaceAll(PART, "") !== "") return undefined;
  return [...text.matchAll(PART)].reduce((sum, [, count, unit]) => sum + Number(count) * (UNIT_MS[unit ?? ""] ?? 0), 0);
}
