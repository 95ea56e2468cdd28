// Decides how an application responds to the greeting of a running shared member.
import type { Fingerprint, Greeting, Request } from "../protocol.ts";

/**
 * Compares the member's version and options with the application's `own`, and returns the request to send. Returns
 * "refuse" if the application cannot use the member, because `cluster`, `name` or `secret` differs.
 */
export function answerTo(
  { program, fingerprint, isIdle }: Greeting,
  own: Fingerprint & { readonly version: string },
): Request["type"] | "refuse" {
  // Replace an idle member that has different options. Otherwise an application that restarts with edited options would
  // attach to its old member every time, and the new options would never take effect.
  if (isIdle && !isSameFingerprint(fingerprint, own)) return "stop";
  if (fingerprint.cluster !== own.cluster) return "refuse";
  // An upgrade restarts the member with this application's options, so it requires identical options. Otherwise a
  // script with a newer package could change the options of a service that shares the member.
  return isNewer(own, program) && isSameFingerprint(fingerprint, own) ? "upgrade" : "attach";
}

export function isSameFingerprint(one: Fingerprint, other: Fingerprint): boolean {
  return one.cluster === other.cluster && one.others === other.others;
}

interface Versioned {
  readonly version: string;
}

/**
 * Whether `one` has a higher semantic version than `other`. For example, 0.10.0 is newer than 0.9.0 and 0.10.0-rc.1.
 */
export function isNewer(one: Versioned, other: Versioned): boolean {
  return sortable(one) > sortable(other);
}

/**
 * Converts a version to a string that sorts in version order. Build metadata is dropped, and numbers are zero-padded. A
 * final release gets the suffix "~", which sorts after the "-" of its prereleases.
 */
function sortable({ version }: Versioned): string {
  const padded = version.replace(/\+.*/, "").replaceAll(/\d+/g, (digits) => digits.padStart(16, "0"));
  return padded.includes("-") ? padded : `${padded}~`;
}
