// The shrinking stages that remove decisions: first whole categories, such as all crashes, and then single decisions.
import type { Decision } from "../faults/decisions.ts";
import { removeParts } from "./remove-parts.ts";
import type { Search, ShrinkSteps } from "./search.ts";

/** Selects a class of decisions. */
type DecisionFilter = (decision: Decision) => boolean;

/** Largest first: decisions that are removed with a class need no further attempts. */
const CLASSES: readonly DecisionFilter[] = [
  () => true,
  ({ type }) => type === "message" || type === "slow",
  ({ type }) => type !== "operation" && type !== "outsiders",
  ({ type }) => type === "message",
  (decision) => decision.type === "message" && decision.arrivesAfter.length === 0,
  (decision) => decision.type === "message" && decision.arrivesAfter.length > 1,
  (decision) => decision.type === "message" && decision.link.includes("c"),
  ({ type }) => type === "slow",
  ({ type }) => type === "sync-error" || type === "die" || type === "misread",
  ({ type }) => type === "crash",
  ({ type }) => type === "partition" || type === "clog",
  ({ type }) => type === "hold" || type === "release",
  ({ type }) => type === "stall",
  ({ type }) => type === "pause",
  ({ type }) => type === "wipe" || type === "damage",
  ({ type }) => type === "membership",
  ({ type }) => type === "transfer" || type === "campaign",
  ({ type }) => type === "death-notice",
  ({ type }) => type === "request",
  (decision) => decision.type === "request" && decision.request.kind !== "call",
  (decision) => decision.type === "request" && decision.request.kind === "call",
  (decision) => decision.type === "request" && decision.request.kind.startsWith("member-"),
  (decision) => decision.type === "request" && /lease|held/.test(decision.request.kind),
  (decision) => decision.type === "request" && decision.request.kind === "compact",
  ({ type }) => type === "watch",
  (decision) => decision.type === "operation" && decision.request.kind === "get",
  (decision) => decision.type === "operation" && decision.request.kind !== "get",
  ({ type }) => type === "outsiders",
];

/**
 * Removing more than LARGE_REMOVAL_COUNT decisions, or more than this LARGE_REMOVAL_SHARE, is worth retries with other
 * seeds.
 */
const LARGE_REMOVAL_COUNT = 30;
const LARGE_REMOVAL_SHARE = 0.1;

/** Removes classes that the failure does not need, as long as that helps. */
export function* removeClasses(search: Search): ShrinkSteps<void> {
  for (const selects of CLASSES) {
    const { decisions } = search.best;
    const rest = decisions.filter((decision) => !selects(decision));
    if (rest.length < decisions.length) yield* attemptRest(search, rest);
  }
}

/** Removes decisions until every one that is left is needed. */
export function* removeDecisions(search: Search): ShrinkSteps<void> {
  yield* removeParts(
    () => search.best.decisions,
    (rest) => attemptRest(search, rest),
  );
}

function* attemptRest(search: Search, rest: readonly Decision[]): ShrinkSteps<boolean> {
  const { decisions } = search.best;
  const removed = decisions.length - rest.length;
  if (removed > LARGE_REMOVAL_COUNT || removed > LARGE_REMOVAL_SHARE * decisions.length) {
    return yield* search.attemptWithOtherSeeds({ ...search.best, decisions: rest });
  }
  return yield* search.attemptDecisions(rest);
}
