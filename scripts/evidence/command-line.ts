// The flags and signals that the commands `performance`, `reliability` and `seeds` have in common.
import { Refusal } from "./part.ts";

/** A week. Node's timers last less than 25 days. */
const MINUTES_MAX = 10_080;

/** The value of --minutes, by default the maximum. Throws Refusal. */
export function parseMinutes(text: string | undefined): number {
  const minutes = Number(text ?? MINUTES_MAX);
  if (minutes > 0 && minutes <= MINUTES_MAX) return minutes;
  throw new Refusal(`--minutes ${text}: allowed is a number above 0, up to ${MINUTES_MAX}`);
}

/** The value of a flag such as --jobs. Throws Refusal. */
export function parseCount(flag: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new Refusal(`${flag} ${text}: allowed is an integer above 0`);
}

/** Aborted by a signal, so that the command can clean up. Ctrl-C arrives twice, since npm passes it on. */
export function abortOnSignals(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => controller.abort());
  return controller.signal;
}
