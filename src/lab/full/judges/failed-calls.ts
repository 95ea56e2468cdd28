// Checks the status code, error class and duration of failed calls.
import { CALL_ERRORS, findCallError } from "../call-errors.ts";
import type { FailedCall, RunEvidence } from "../evidence.ts";
import { secondsText } from "./calls.ts";

/** As in etcd, these services replace some codes with "unknown". */
const DROPS_CODES = /^\/v3(lock|election)pb\./;
/** A call may authenticate, have its token rejected, authenticate again and retry. Each step gets the full timeout. */
const STEPS_WITH_SIGN_IN = 4;
const LATE_MS_MAX = 200;

export function misreportedFailures({ failures }: RunEvidence): readonly string[] {
  return failures.flatMap((call) => {
    const mistake = findMistake(call);
    return mistake === undefined ? [] : [`${failureText(call)}, ${mistake}`];
  });
}

export function lateFailures({ failures }: RunEvidence): readonly string[] {
  return failures.flatMap((call) => {
    const tookMs = call.at - call.invokedAt;
    const allowedMs = call.timeoutMs * (call.hasCredentials ? STEPS_WITH_SIGN_IN : 1);
    if (tookMs <= allowedMs + LATE_MS_MAX) return [];
    return [`${failureText(call)}, after ${secondsText(tookMs)}; its timeout is ${secondsText(call.timeoutMs)}`];
  });
}

function findMistake(call: FailedCall): string | undefined {
  const { kind, isIndeterminate } = call;
  if (kind === "read" && isIndeterminate) return "reported as indeterminate, although it only reads";
  const name = findCallError(call);
  if (name === undefined || (call.code === "unknown" && DROPS_CODES.test(call.path))) return undefined;
  const { code, outcome } = CALL_ERRORS[name];
  if (call.code !== code) return `with the code ${call.code} instead of ${code}`;
  // An idempotent write may be rejected after an attempt of unknown outcome.
  if (kind === "write" && outcome === "not applied" && isIndeterminate)
    return "reported as indeterminate, although it was rejected";
  // The error may come from authentication, in which case the write was never sent.
  if (kind === "read" || call.hasCredentials) return undefined;
  return outcome === "unknown" && !isIndeterminate
    ? "reported as not applied, although its outcome is unknown"
    : undefined;
}

function failureText({ path, message, at }: FailedCall): string {
  return `${path} failed with "${message}" at ${secondsText(at)}`;
}
