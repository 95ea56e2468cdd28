// The limits on the size of input, after gzip is unpacked.
import { InputError } from "./input-error.ts";

/** For histories, scenarios, reports, logs and values. A larger text exceeds Node's maximum string length. */
export const DATA_BYTES_MAX = 500_000_000;

/** For settings, certificates, revocation lists, keys and secrets. */
export const SETTINGS_BYTES_MAX = 64_000_000;

/** For one line of a stream, which may itself have any length. */
export const LINE_CHARS_MAX = 64_000_000;

/** How much of an input may be read. */
export interface SizeLimit {
  /** The default is DATA_BYTES_MAX. */
  readonly bytesMax?: number;
}

/** The error for input beyond a limit. */
export function tooLarge(bytesMax: number): InputError {
  return new InputError(`larger than ${bytesMax} bytes, which is the limit`);
}
