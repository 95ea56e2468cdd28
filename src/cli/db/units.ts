// Durations and sizes as etcdctl reads and prints them.
import { InvalidArgumentError } from "commander";
import { parseDurationMs } from "../../base/index.ts";

/** Milliseconds from a duration such as 500ms, 5s or 1m30s. */
export function duration(text: string): number {
  const ms = parseDurationMs(text);
  if (ms === undefined) throw new InvalidArgumentError("Allowed: a duration like 500ms, 5s or 1m30s.");
  return ms;
}

/** Formats a duration as Go does, for example 872.377µs, 1.5ms or 5.000319189s. */
export function formatDuration(ms: number): string {
  const nanoseconds = Math.round(ms * 1e6);
  if (nanoseconds >= 60e9) {
    const minutes = Math.floor(nanoseconds / 60e9);
    const hours = Math.floor(minutes / 60);
    return `${hours > 0 ? `${hours}h` : ""}${minutes % 60}m${formatDecimal((nanoseconds % 60e9) / 1e9, 9)}s`;
  }
  if (nanoseconds >= 1e9) return `${formatDecimal(nanoseconds / 1e9, 9)}s`;
  if (nanoseconds >= 1e6) return `${formatDecimal(nanoseconds / 1e6, 6)}ms`;
  if (nanoseconds >= 1e3) return `${formatDecimal(nanoseconds / 1e3, 3)}µs`;
  return nanoseconds === 0 ? "0s" : `${nanoseconds}ns`;
}

/** Formats a size in powers of 1000, with one decimal place below 10, for example 20 kB or 1.3 MB. */
export function formatBytes(bytes: number): string {
  const units = ["B", "kB", "MB", "GB", "TB", "PB"];
  if (bytes < 10) return `${bytes} B`;
  const exponent = Math.min(units.length - 1, Math.floor(Math.log10(bytes) / 3 + 1e-12));
  const value = Math.floor((bytes / 1000 ** exponent) * 10 + 0.5) / 10;
  return `${value < 10 && exponent > 0 ? value.toFixed(1) : roundHalfToEven(value)} ${units[exponent]}`;
}

function formatDecimal(value: number, digits: number): string {
  return value.toFixed(digits).replace(/\.?0+$/, "");
}

/** Go rounds 20.5 to 20 and 21.5 to 22. */
function roundHalfToEven(value: number): number {
  const below = Math.floor(value);
  return value - below === 0.5 && below % 2 === 0 ? below : Math.round(value);
}
