// Removes decisions: whole classes at once, then whatever else is not needed.
import type { Decision } from "../faults/decisions.ts";
import { removeParts } from "./remove-parts.ts";
import type { Search, ShrinkSteps } from "./search.ts";

/** Decisions of one kind, by the first words of their description. */
type Selects = (decision: Decision) => boolean;

/** The largest classes first: all that goes with them need not be tried again. */
const CLASSES: readonly Selects[] = [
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
  ({ type }) => type === "pause",
  ({ type }) => type === "wipe",
  ({ type }) => type === "membership",
  ({ type }) => type === "transfer" || type === "campaign",
  ({ type }) => type === "death-notice",
  ({ type }) => type === "request",
  (decision) => decision.type === "request" && decision.request.kind.startsWith("member-"),
  (decision) => decision.type === "request" && /lease|held/.test(decision.request.kind),
  (decision) => decision.type === "request" && decision.request.kind === "compact",
  ({ type }) => type === "watch" || type === "upgrade",
  (decision) => decision.type === "operation" && decision.request.kind === "get",
  (decision) => decision.type === "operation" && decision.request.kind !== "get",
  ({ type }) => type === "outsiders",
];

/** So many at once, or such a share of all, are worth trying harder. */
const MANY = 30;
const SHARE = 0.1;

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
  if (removed > MANY || removed > SHARE * decisions.length) {
    return yield* search.attemptLike({ ...search.best, decisions: rest });
  }
  return yield* search.attemptDecisions(rest);
}
