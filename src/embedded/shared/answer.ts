// A program's answer to the greeting of a shared member.
import type { Fingerprint, Greeting, Request } from "../protocol.ts";

/** "refuse": the member belongs to another cluster, or has another secret. */
export function answerTo(
  { program, fingerprint, isIdle }: Greeting,
  own: Fingerprint & { readonly version: string },
): Request["type"] | "refuse" {
  // A program that restarts after an edit would otherwise keep its old member, with the old options, for good.
  if (isIdle && !isSameFingerprint(fingerprint, own)) return "stop";
  if (fingerprint.cluster !== own.cluster) return "refuse";
  // A script with a newer package must not replace the options of the service beside it.
  return isNewer(own, program) && isSameFingerprint(fingerprint, own) ? "upgrade" : "attach";
}

export function isSameFingerprint(one: Fingerprint, other: Fingerprint): boolean {
  return one.cluster === other.cluster && one.others === other.others;
}

interface Versioned {
  readonly version: string;
}

/** By the precedence of semantic versions: 0.10.0 is newer than 0.9.0, and than 0.10.0-rc.1. */
export function isNewer(one: Versioned, other: Versioned): boolean {
  return sortable(one) > sortable(other);
}

function sortable({ version }: Versioned): string {
  const padded = version.replace(/\+.*/, "").replaceAll(/\d+/g, (digits) => digits.padStart(16, "0"));
  return padded.includes("-") ? padded : `${padded}~`;
}
