// The duration between two times that an explanation shows.
import { seconds } from "./words.ts";

/**
 * "47 ms", "1.250 s". Both times are first rounded as `seconds` shows them, so that a reader who subtracts them gets the
 * same result.
 */
export function elapsedText({ from, to }: { readonly from: number; readonly to: number }): string {
  const ms = shownMs(to) - shownMs(from);
  return ms < 1000 ? `${ms} ms` : seconds(ms);
}

function shownMs(ms: number): number {
  return Math.round(Number.parseFloat(seconds(ms)) * 1000);
}
