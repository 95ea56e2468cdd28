// Checks multi-key transactions and range reads against the store's history.

import type { SeenEvent } from "../../src/lab/full/judges/events.ts";
import { type Answered, type Contents, PAIR_PREFIX, type Transaction } from "./pairs.ts";

/** Returns up to ten violations. */
export function pairViolations(
  answered: readonly Answered[],
  sent: ReadonlyMap<string, Transaction["changes"]>,
  log: readonly SeenEvent[],
): readonly string[] {
  return [
    ...torn(sent, log),
    ...wrongAnswers(answered, log),
    ...staleResponses(answered),
    ...decreasingRevisions(answered),
  ].slice(0, 10);
}

/**
 * Checks atomicity: all puts of a transaction must appear exactly once and in one revision, or not at all. Deletions
 * are not checked here, because deleting an absent key creates no event.
 */
function torn(sent: ReadonlyMap<string, Transaction["changes"]>, log: readonly SeenEvent[]): readonly string[] {
  const puts = new Map<string, SeenEvent[]>();
  for (const event of log) {
    if (event.type !== "put" || !event.key.startsWith(PAIR_PREFIX)) continue;
    puts.set(event.value, [...(puts.get(event.value) ?? []), event]);
  }
  return [...puts].flatMap(([mark, events]) => {
    const due = [...(sent.get(mark) ?? [])].filter(([, value]) => value !== undefined).map(([key]) => key);
    const isWhole = events.every(({ revision }) => revision === events[0]?.revision) && events.length === due.length;
    const keys = events.map(({ key, revision }) => `${key} at ${revision}`).join(", ");
    return isWhole && events.every(({ key }) => due.includes(key)) ? [] : [`transaction ${mark} is torn: ${keys}`];
  });
}

/** Checks that every response matches the store's state at the response's revision. */
function wrongAnswers(answered: readonly Answered[], log: readonly SeenEvent[]): readonly string[] {
  const found: string[] = [];
  const state = new Map<string, string>();
  const events = log.filter(({ key }) => key.startsWith(PAIR_PREFIX));
  let at = 0;
  const applyWhile = (isDue: (revision: number) => boolean): void => {
    for (let event = events[at]; event !== undefined && isDue(event.revision); event = events[++at]) {
      if (event.type === "put") state.set(event.key, event.value);
      else state.delete(event.key);
    }
  };
  for (const one of answered.toSorted((left, right) => left.revision - right.revision || rank(left) - rank(right))) {
    const { operation, revision } = one;
    const isChange = operation.kind === "transaction" && operation.succeeded;
    applyWhile((due) => (isChange ? due < revision : due <= revision));
    if (operation.kind !== "transaction") {
      if (!sameContents(operation.contents, state))
        found.push(`a ${operation.kind} response at revision ${revision} does not match the store's state`);
      continue;
    }
    const holds = [...operation.expected].every(([key, value]) => state.get(key) === value);
    if (holds !== operation.succeeded) found.push(`${operation.mark} at ${revision}: its comparisons were ${holds}`);
    applyWhile((due) => due <= revision);
    if (isChange && [...operation.changes].some(([key, value]) => state.get(key) !== value))
      found.push(`lost: ${operation.mark} was acknowledged at revision ${revision}, but its changes are missing`);
  }
  return found;
}

/** Within a revision, sorts the transaction that created the revision before the operations that observed it. */
function rank({ operation }: Answered): number {
  return operation.kind === "transaction" && operation.succeeded ? 0 : 1;
}

function sameContents(left: Contents, right: Contents): boolean {
  return left.size === right.size && [...left].every(([key, value]) => right.get(key) === value);
}

/** Checks real-time order: a request must see every revision returned before it was sent, unless it is serializable. */
function staleResponses(answered: readonly Answered[]): readonly string[] {
  const strict = answered.filter(({ operation }) => operation.kind !== "serializable");
  const byEnd = strict.toSorted((left, right) => left.at - right.at);
  let ended = 0;
  let newest = 0;
  return strict
    .toSorted((left, right) => left.sentAt - right.sentAt)
    .flatMap(({ sentAt, revision, operation, connection }) => {
      for (let one = byEnd[ended]; one !== undefined && one.at < sentAt; one = byEnd[++ended])
        newest = Math.max(newest, one.revision);
      return revision < newest
        ? [`${connection}: stale ${operation.kind} at revision ${revision}, after a response at revision ${newest}`]
        : [];
    });
}

/** Checks that revisions never decrease on a single connection. */
function decreasingRevisions(answered: readonly Answered[]): readonly string[] {
  const newest = new Map<string, number>();
  return answered.flatMap(({ connection, revision, operation }) => {
    const before = newest.get(connection) ?? 0;
    newest.set(connection, Math.max(before, revision));
    return revision < before
      ? [`${connection}: ${operation.kind} response at revision ${revision}, after revision ${before}`]
      : [];
  });
}
