// The fast path for stores that number their states, as etcd does. Every mutation creates a revision, and every
// response carries the one that it saw. That determines the order, and replaying it costs one step per operation:
// mutations by revision, each followed by its reads.

import type { Operation } from "./history.ts";
import { ILLEGAL, type Machine, type Part } from "./model.ts";
import type { PlacedOperation } from "./search/search.ts";

/** A part whose responses are inconsistent with their revisions. */
export interface RevisionViolation<Input, Output> {
  readonly part: Part<Input, Output>;
  readonly machine: Machine;
  /** The operations that were replayed successfully. */
  readonly order: readonly PlacedOperation[];
  /** Index in the part of the operation that does not fit. */
  readonly blocked: number;
  /** A one-line explanation. */
  readonly reason: string;
}

/** The result of replaying by revision. The `undecided` parts still need a search. */
export interface RevisionResult<Input, Output> {
  readonly legal: readonly Pick<RevisionViolation<Input, Output>, "part" | "machine" | "order">[];
  readonly violations: readonly RevisionViolation<Input, Output>[];
  readonly undecided: readonly Part<Input, Output>[];
  readonly steps: number;
}

const [MAKES, MAY_FIND_NOTHING, READS] = [0, 1, 2] as const;

interface RevisedOperation {
  readonly index: number;
  readonly revision: number;
  /** Orders operations with equal revisions: mutations first, then deletes that may be no-ops, then reads. */
  readonly rank: typeof MAKES | typeof MAY_FIND_NOTHING | typeof READS;
  readonly invokedAt: number;
  readonly returnedAt: number;
}

interface RevisedPart<Input, Output> {
  readonly part: Part<Input, Output>;
  readonly machine: Machine;
  readonly operations: readonly RevisedOperation[];
  readonly hasOpenMutation: boolean;
}

/**
 * Replays every part in which all responses carry a revision. Such a part is linearizable if its replay is legal, and
 * no response has an older revision than one that was returned before its call. That comparison spans all parts,
 * because revisions count for the whole store. An operation of unknown outcome may have created a revision that no
 * response names, so a failing part with one is left to the search.
 */
export function checkRevisions<Input, Output>(
  parts: readonly Part<Input, Output>[],
  compile: (operations: readonly Operation<Input, Output>[]) => Machine,
): RevisionResult<Input, Output> {
  const undecided: Part<Input, Output>[] = [];
  const revised: RevisedPart<Input, Output>[] = [];
  for (const part of parts) {
    if (hasRevisions(part)) revised.push(revisedPart(part, compile(part.operations)));
    else undecided.push(part);
  }
  const replays = revised.map((candidate) => ({ candidate, ...replay(candidate) }));
  const makers = new Set(replays.flatMap((replayed) => [...replayed.makers]));
  const late = firstLateAnswers(revised, makers);
  const violations: RevisionViolation<Input, Output>[] = [];
  const legal: Pick<RevisionViolation<Input, Output>, "part" | "machine" | "order">[] = [];
  let steps = 0;
  for (const { candidate, ...replayed } of replays) {
    const { part, machine } = candidate;
    steps += replayed.steps;
    const found = late.get(candidate) ?? replayed.failure;
    if (found === undefined) legal.push({ part, machine, order: replayed.order });
    else if (candidate.hasOpenMutation && !late.has(candidate)) undecided.push(part);
    else violations.push({ part, machine, order: replayed.order, ...found });
  }
  return { legal, violations, undecided, steps };
}

function hasRevisions({ operations }: Part<unknown, unknown>): boolean {
  const closed = operations.filter(({ returned }) => returned !== undefined);
  return closed.length > 0 && closed.every(({ returned }) => returned?.revision !== undefined);
}

function revisedPart<Input, Output>(part: Part<Input, Output>, machine: Machine): RevisedPart<Input, Output> {
  const operations: RevisedOperation[] = [];
  let hasOpenMutation = false;
  part.operations.forEach(({ invokedAt, returned }, index) => {
    const isRead = machine.isRead(index);
    if (returned?.revision === undefined) {
      hasOpenMutation ||= !isRead;
      return;
    }
    const rank = isRead ? READS : machine.mayFindNothing?.(index) ? MAY_FIND_NOTHING : MAKES;
    operations.push({ index, revision: returned.revision, rank, invokedAt, returnedAt: returned.at });
  });
  // If two deletes have the same revision, the second found the key absent. Ordering them by call time is legal
  // whenever the opposite order is.
  operations.sort(
    (left, right) => left.revision - right.revision || left.rank - right.rank || left.invokedAt - right.invokedAt,
  );
  return { part, machine, operations, hasOpenMutation };
}

type Failure = Pick<RevisionViolation<unknown, unknown>, "blocked" | "reason">;

/**
 * The first response of each part whose revision is older than one that was returned before its call. A mutation's must
 * be strictly newer.
 */
function firstLateAnswers<Input, Output>(
  parts: readonly RevisedPart<Input, Output>[],
  makers: ReadonlySet<RevisedOperation>,
): ReadonlyMap<RevisedPart<Input, Output>, Failure> {
  const all = parts.flatMap((part) => part.operations.map((operation) => ({ part, operation })));
  const calls = [...all].sort((left, right) => left.operation.invokedAt - right.operation.invokedAt);
  const returns = [...all].sort((left, right) => left.operation.returnedAt - right.operation.returnedAt);
  const late = new Map<RevisedPart<Input, Output>, Failure>();
  let newest = Number.NEGATIVE_INFINITY;
  let next = 0;
  for (const { part, operation } of calls) {
    for (; (returns[next]?.operation.returnedAt ?? Infinity) < operation.invokedAt; next++) {
      newest = Math.max(newest, returns[next]?.operation.revision ?? newest);
    }
    const { revision, index } = operation;
    const isMaker = makers.has(operation);
    if ((isMaker ? revision > newest : revision >= newest) || late.has(part)) continue;
    const reason = `its revision ${revision} is ${isMaker ? "not newer than" : "older than"} ${newest}, which was returned before its call`;
    late.set(part, { blocked: index, reason });
  }
  return late;
}

/** Replays a part in revision order. `makers` holds the operations that created a revision. */
function replay({ part, machine, operations, hasOpenMutation }: RevisedPart<unknown, unknown>): {
  readonly order: readonly PlacedOperation[];
  readonly makers: ReadonlySet<RevisedOperation>;
  readonly failure: Failure | undefined;
  readonly steps: number;
} {
  const order: PlacedOperation[] = [];
  const makers = new Set(operations.filter(({ rank }) => rank === MAKES));
  let state = machine.initialState;
  let made = Number.NEGATIVE_INFINITY;
  for (const operation of operations) {
    const { index, revision, rank } = operation;
    const after = machine.step(state, index);
    const isMaker = rank === MAKES || (rank === MAY_FIND_NOTHING && after !== state);
    const isTaken = isMaker && revision === made;
    if (after === ILLEGAL || isTaken) {
      const reason = isTaken
        ? `another operation created revision ${revision} of ${part.name === "" ? "the store" : part.name}, too`
        : `at revision ${revision} the value is ${machine.describeState(state)}`;
      return { order, makers, failure: { blocked: index, reason }, steps: order.length + 1 };
    }
    if (isMaker) made = revision;
    // A delete is known to have created its revision only if no mutation has an unknown outcome.
    if (isMaker && !hasOpenMutation) makers.add(operation);
    state = after;
    order.push({ operation: index, state });
  }
  return { order, makers, failure: undefined, steps: order.length };
}
