// Checks whether a caller is allowed to receive a given response from a member in a given state.
import type { Answer } from "./answer.ts";
import type { Caller } from "./callers.ts";
import type { Call } from "./calls.ts";
import { LEVELS } from "./requests.ts";
import { nameOf } from "./secrets.ts";
import { isAnswered } from "./send.ts";
import type { Subject } from "./states.ts";

/** Whether the caller has the credentials that the call needs. As in etcd, certificates count for gRPC only. */
export function isPermitted(caller: Caller, { expectation, transport }: Call): boolean {
  const has = caller.token === undefined && transport.protocol !== "gRPC" ? "nothing" : caller.has;
  return LEVELS.indexOf(has) >= LEVELS.indexOf(expectation.needs);
}

/** Returns the rules that a response violates. */
export function faultsOf(
  answer: Answer,
  { caller, call, subject }: { readonly caller: Caller; readonly call: Call; readonly subject: Subject },
): readonly string[] {
  const { isLocal, fails, shows, isFiltered } = call.expectation;
  const isAllowed = isPermitted(caller, call);
  // A member that has not yet applied the revocation may still serve the caller, but only data that was written before
  // the revocation.
  const isAllowedByLag = isLocal === true && subject.lagsAt !== undefined && subject.lagsAt <= caller.permittedUntil;
  const mayRead = isAllowedByLag || (isAllowed && shows !== undefined && (!isFiltered || caller.has === "permission"));
  const faults = answer.secrets
    .filter(({ stage }) => !mayRead || stage === undefined || stage > caller.permittedUntil)
    .map((secret) => `reveals ${nameOf(secret)}`);
  if (answer.outcome === "accepted" && (fails === true || !(isAllowed || isAllowedByLag))) faults.push("is accepted");
  if (answer.outcome === "hung") faults.push("never completes");
  if (answer.outcome === "closed" && isAnswered(call) && subject.stop === undefined) faults.push("gets no response");
  return faults;
}
