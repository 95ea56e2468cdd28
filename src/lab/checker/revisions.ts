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

const [MUTATION, POSSIBLE_NOOP, READ] = [0, 1, 2] as const;

interface VersionedOperation {
  readonly index: number;
  readonly revision: number;
  /** Orders operations with equal revisions: mutations first, then deletes that may be no-ops, then reads. */
  readonly rank: typeof MUTATION | typeof POSSIBLE_NOOP | typeof READ;
  readonly invokedAt: number;
  readonly returnedAt: number;
}

interface VersionedPart<Input, Output> {
  readonly part: Part<Input, Output>;
  readonly machine: Machine;
  readonly operations: readonly VersionedOperation[];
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
  const versioned: VersionedPart<Input, Output>[] = [];
  for (const part of parts) {
    if (hasRevisions(part)) versioned.push(versionedPart(part, compile(part.operations)));
    else undecided.push(part);
  }
  const replays = versioned.map((candidate) => ({ candidate, ...replay(candidate) }));
  const mutations = new Set(replays.flatMap((replayed) => [...replayed.mutations]));
  const stale = firstStaleResponses(versioned, mutations);
  const violations: RevisionViolation<Input, Output>[] = [];
  const legal: Pick<RevisionViolation<Input, Output>, "part" | "machine" | "order">[] = [];
  let steps = 0;
  for (const { candidate, ...replayed } of replays) {
    const { part, machine } = candidate;
    steps += replayed.steps;
    const found = stale.get(candidate) ?? replayed.failure;
    if (found === undefined) legal.push({ part, machine, order: replayed.order });
    else if (candidate.hasOpenMutation && !stale.has(candidate)) undecided.push(part);
    else
      violations.push({
        part,
        machine,
        order: orderBefore(candidate, stale.get(candidate)) ?? replayed.order,
        ...found,
      });
  }
  return { legal, violations, undecided, steps };
}

function hasRevisions({ operations }: Part<unknown, unknown>): boolean {
  const closed = operations.filter(({ returned }) => returned !== undefined);
  return closed.length > 0 && closed.every(({ returned }) => returned?.revision !== undefined);
}

function versionedPart<Input, Output>(part: Part<Input, Output>, machine: Machine): VersionedPart<Input, Output> {
  const operations: VersionedOperation[] = [];
  let hasOpenMutation = false;
  part.operations.forEach(({ invokedAt, returned }, index) => {
    const isRead = machine.isRead(index);
    if (returned?.revision === undefined) {
      hasOpenMutation ||= !isRead;
      return;
    }
    const rank = isRead ? READ : machine.mayFindNothing?.(index) ? POSSIBLE_NOOP : MUTATION;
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
function firstStaleResponses<Input, Output>(
  parts: readonly VersionedPart<Input, Output>[],
  mutations: ReadonlySet<VersionedOperation>,
): ReadonlyMap<VersionedPart<Input, Output>, Failure> {
  const all = parts.flatMap((part) => part.operations.map((operation) => ({ part, operation })));
  const calls = [...all].sort((left, right) => left.operation.invokedAt - right.operation.invokedAt);
  const returns = [...all].sort((left, right) => left.operation.returnedAt - right.operation.returnedAt);
  const stale = new Map<VersionedPart<Input, Output>, Failure>();
  let newest = Number.NEGATIVE_INFINITY;
  let next = 0;
  for (const { part, operation } of calls) {
    for (; (returns[next]?.operation.returnedAt ?? Infinity) < operation.invokedAt; next++) {
      newest = Math.max(newest, returns[next]?.operation.revision ?? newest);
    }
    const { revision, index } = operation;
    const isMutation = mutations.has(operation);
    if ((isMutation ? revision > newest : revision >= newest) || stale.has(part)) continue;
    const reason = `its revision ${revision} is ${isMutation ? "not newer than" : "older than"} ${newest}, which was returned before its call`;
    stale.set(part, { blocked: index, reason });
  }
  return stale;
}

/** Replays the operations that were called before a stale one. Its old revision would place it among them. */
function orderBefore(
  part: VersionedPart<unknown, unknown>,
  stale: Failure | undefined,
): readonly PlacedOperation[] | undefined {
  const blocked = stale && part.operations.find(({ index }) => index === stale.blocked);
  if (blocked === undefined) return undefined;
  return replay({ ...part, operations: part.operations.filter(({ invokedAt }) => invokedAt < blocked.invokedAt) })
    .order;
}

/** Replays a part in revision order. `mutations` holds the operations that created a revision. */
function replay({ part, machine, operations, hasOpenMutation }: VersionedPart<unknown, unknown>): {
  readonly order: readonly PlacedOperation[];
  readonly mutations: ReadonlySet<VersionedOperation>;
  readonly failure: Failure | undefined;
  readonly steps: number;
} {
  const order: PlacedOperation[] = [];
  const mutations = new Set(operations.filter(({ rank }) => rank === MUTATION));
  let state = machine.initialState;
  let lastCreatedRevision = Number.NEGATIVE_INFINITY;
  for (const operation of operations) {
    const { index, revision, rank } = operation;
    const after = machine.step(state, index);
    const isMutation = rank === MUTATION || (rank === POSSIBLE_NOOP && after !== state);
    const isDuplicate = isMutation && revision === lastCreatedRevision;
    if (after === ILLEGAL || isDuplicate) {
      const reason = isDuplicate
        ? `another operation created revision ${revision} of ${part.name === "" ? "the store" : part.name}, too`
        : `at revision ${revision} the value is ${machine.describeState(state)}`;
      return { order, mutations, failure: { blocked: index, reason }, steps: order.length + 1 };
    }
    if (isMutation) lastCreatedRevision = revision;
    // A delete is known to have created its revision only if no mutation has an unknown outcome.
    if (isMutation && !hasOpenMutation) mutations.add(operation);
    state = after;
    order.push({ operation: index, state });
  }
  return { order, mutations, failure: undefined, steps: order.length };
}
