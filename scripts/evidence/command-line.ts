// The flags and signals that the commands `performance`, `reliability` and `seeds` have in common.
import { Refusal } from "./part.ts";

/** One week. Node's timers cannot exceed about 25 days. */
const MINUTES_MAX = 10_080;

/** Parses --minutes, which defaults to the maximum. Throws Refusal if the value is invalid. */
export function parseMinutes(text: string | undefined): number {
  const minutes = Number(text ?? MINUTES_MAX);
  if (minutes > 0 && minutes <= MINUTES_MAX) return minutes;
  throw new Refusal(`--minutes ${text}: must be a number above 0, up to ${MINUTES_MAX}`);
}

/** Parses a positive integer flag such as --jobs. Throws Refusal if the value is invalid. */
export function parseCount(flag: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new Refusal(`${flag} ${text}: must be an integer above 0`);
}

/**
 * Returns a signal that aborts on SIGINT or SIGTERM, so that the command can clean up. The handlers stay installed,
 * because npm forwards Ctrl-C and it therefore arrives twice.
 */
export function abortOnSignals(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => controller.abort());
  return controller.signal;
}
