// Transactions, in three passes: choose the branches, check that they can be executed, and execute them. The store has
// no rollback, so every refusal must be found before the first write. That must not rely on check-request.ts: an entry
// may have been proposed by a release that checked less.
import { assert, type Steps } from "../../base/index.ts";
import { compareBytes, type KeyText, textOf } from "./bytes.ts";
import type { Version } from "./key-history.ts";
import { inRange, type KeyInterval, keyInterval } from "./key-index.ts";
import { ABSENT } from "./key-value.ts";
import { executeRange, type RevisionWindow } from "./range.ts";
import {
  type Compare,
  isRefused,
  needsExistingKey,
  type PutRequest,
  type Refused,
  type RequestOp,
  type ResponseOp,
  refuse,
  type StoreTxnResult,
  type TxnCommand,
  type TxnRequest,
} from "./requests.ts";
import type { ResponseRecords } from "./response-records.ts";
import { COST, type StepBudget } from "./step-budget.ts";
import { fetch, newestKey, type StoreState } from "./store-state.ts";
import type { WriteTxn } from "./write-txn.ts";

/** The keys that a comparison visits between two checks of the budget. */
const COMPARED_MAX = 100;
/** Keys that are counted at once. */
const VISITED_MAX = 1000;

type Operation = Exclude<RequestOp, { type: "txn" }>;

/** A branch that was chosen, with the choices of the transactions in it. */
interface Branch {
  readonly succeeded: boolean;
  readonly ops: readonly (Operation | { readonly type: "txn"; readonly branch: Branch })[];
}

/** The state of one execution. */
export interface TxnRun {
  readonly txn: WriteTxn;
  readonly budget: StepBudget;
  readonly answer: ResponseRecords;
}

/** The keys that a transaction visits. */
interface Visits {
  readonly max: number;
  /** The ranges that its comparisons have covered, and the existing keys in them. */
  readonly ranges: KeyInterval[];
  compared: number;
}

/**
 * Executes `request` within `txn`: all of it, or nothing if it is refused. It is also refused if its comparisons,
 * ranges and deletions visit more than `visitsMax` keys. That depends only on the store and the request, so all members
 * decide the same.
 */
export function* executeTxn(
  state: StoreState,
  { request, visitsMax = Number.POSITIVE_INFINITY }: Pick<TxnCommand, "request" | "visitsMax">,
  run: TxnRun,
): Steps<StoreTxnResult | Refused> {
  const { revision, compactRevision } = state;
  const window = { revision, compactRevision };
  const visits = { max: visitsMax, ranges: [], compared: 0 };
  const by = { window, budget: run.budget, visits };
  const branch = yield* choose(state, request, by);
  const ops = operationsOf(branch);
  const refused = check(state, ops, window);
  if (refused !== undefined) return refused;
  if (yield* visitsTooMany(state, ops, by)) return refuse("txn-too-large");
  if (yield* keepsDeleted(ops, run.budget)) return refuse("duplicate-key");
  const result = yield* execute(state, branch, { run, compactRevision });
  if (isRefused(result)) return result;
  return { revision: run.txn.revision, succeeded: result.succeeded, responses: result.responses };
}

interface Evaluation {
  readonly window: RevisionWindow;
  readonly budget: StepBudget;
  readonly visits: Visits;
}

/** All comparisons, nested ones too, see the state before the transaction. */
function* choose(state: StoreState, { compare, success, failure }: TxnRequest, by: Evaluation): Steps<Branch> {
  let succeeded = true;
  for (const condition of compare) {
    succeeded = yield* holds(state, condition, by);
    if (!succeeded) break;
  }
  const ops: Branch["ops"][number][] = [];
  for (const op of succeeded ? success : failure) {
    ops.push(op.type === "txn" ? { type: op.type, branch: yield* choose(state, op.request, by) } : op);
  }
  return { succeeded, ops };
}

/** A condition on a range holds if it does for each of its keys. */
function* holds(state: StoreState, compare: Compare, { window, budget, visits }: Evaluation): Steps<boolean> {
  const { from, to } = keyInterval(compare.key, compare.rangeEnd);
  let [isEmpty, holdsForAll] = [true, true];
  let end = to;
  for (let next: KeyText | undefined = from; next !== undefined && holdsForAll && visits.compared <= visits.max; ) {
    next = state.index.visit({ from: next, to }, { at: window.revision, keysMax: COMPARED_MAX }, (version) => {
      if (!holdsForAll) return;
      visits.compared++;
      isEmpty = false;
      holdsForAll = matches(difference(state, compare, version), compare);
      if (!holdsForAll && to !== undefined) end = `${version.key}\0`;
    });
    if (budget.spend(to === undefined ? COST.visitKey : COMPARED_MAX * COST.readRecord)) yield;
  }
  visits.ranges.push({ from, to: end });
  // As in etcd, a missing key compares as zero, but every comparison of its value fails.
  if (isEmpty) return compare.target !== "value" && matches(difference(state, compare, undefined), compare);
  return holdsForAll;
}

/** Negative, zero or positive, as the key's value, revision, … is below, at or above the operand. */
function difference(state: StoreState, compare: Compare, version: Version | undefined): number {
  switch (compare.target) {
    case "version":
      return (version?.version ?? 0) - compare.operand;
    case "create":
      return (version?.createRevision ?? 0) - compare.operand;
    case "mod":
      return (version?.main ?? 0) - compare.operand;
    default: {
      const known = version && compare.target === "lease" ? newestKey(state, version) : undefined;
      const kv = version === undefined ? ABSENT : (known ?? fetch(state, version));
      if (compare.target === "value") return compareBytes(kv.value, compare.operand);
      return kv.lease < compare.operand ? -1 : kv.lease > compare.operand ? 1 : 0;
    }
  }
}

function matches(difference: number, { result }: Compare): boolean {
  if (result === "equal") return difference === 0;
  if (result === "not-equal") return difference !== 0;
  return result === "greater" ? difference > 0 : difference < 0;
}

/**
 * Why a branch can't be executed, found before anything is written. In etcd's order: all its puts first, then all its
 * ranges.
 */
function check(state: StoreState, ops: readonly Operation[], window: RevisionWindow): Refused | undefined {
  const named = new Set<PutRequest["lease"]>();
  for (const op of ops) {
    if (op.type !== "put") continue;
    const refused = checkPut(state, op.request);
    if (refused !== undefined) return refused;
    // An earlier put may grant the same id.
    if (op.request.grantSeconds !== undefined && named.has(op.request.lease)) return refuse("lease-exists");
    named.add(op.request.lease);
  }
  for (const op of ops) {
    const refused = op.type === "range" ? checkRevision(window, op.request.revision ?? 0) : undefined;
    if (refused !== undefined) return refused;
  }
  return undefined;
}

/** The operations of a branch in their order, with those of the transactions in it. */
function operationsOf({ ops }: Branch, found: Operation[] = []): readonly Operation[] {
  for (const op of ops) {
    if (op.type === "txn") operationsOf(op.branch, found);
    else found.push(op);
  }
  return found;
}

/**
 * Whether the comparisons and these operations cover too many keys. Deleted keys count, because members of earlier
 * releases must decide the same. Compacted ones don't, because members drop them at different times.
 */
function* visitsTooMany(
  state: StoreState,
  ops: readonly Operation[],
  { window, budget, visits }: Evaluation,
): Steps<boolean> {
  const { index } = state;
  if ((visits.ranges.length + ops.length) * index.size <= visits.max) return false;
  const read = ops.flatMap((op) => (op.type === "put" ? [] : keyInterval(op.request.key, op.request.rangeEnd)));
  const chunk = { at: window.compactRevision, keysMax: VISITED_MAX };
  const progress = { isFinished: state.compaction === undefined };
  let left = visits.max;
  for (const { from, to } of [...visits.ranges, ...read]) {
    for (let rest: KeyText | undefined = from; rest !== undefined && left >= 0; ) {
      const { count, next } = index.countRetained({ from: rest, to }, chunk, progress);
      left -= count;
      rest = next;
      if (budget.spend(next === undefined ? COST.readRecord : VISITED_MAX * COST.visitKey)) yield;
    }
  }
  return left < 0;
}

/**
 * Whether a put would keep the value or lease of a key that an earlier operation has deleted. Releases up to 0.2.0
 * crash at exactly these transactions. Refusing any other one would make their stores differ from ours.
 */
function* keepsDeleted(ops: readonly Operation[], budget: StepBudget): Steps<boolean> {
  const deleted: KeyInterval[] = [];
  /** For each key, the number of deletions before its last put. */
  const undone = new Map<KeyText, number>();
  for (const { type, request } of ops) {
    if (type === "delete-range") deleted.push(keyInterval(request.key, request.rangeEnd));
    if (type !== "put" || deleted.length === 0) continue;
    const key = textOf(request.key);
    if (needsExistingKey(request)) {
      if (deleted.findLastIndex((range) => inRange(range, key)) >= (undone.get(key) ?? 0)) return true;
      if (budget.spend(deleted.length * COST.visitKey)) yield;
    }
    undone.set(key, deleted.length);
  }
  return false;
}

function checkPut({ index, lessor, revision }: StoreState, request: PutRequest): Refused | undefined {
  const keeps = needsExistingKey(request);
  if (keeps && index.at(textOf(request.key), revision) === undefined) return refuse("key-not-found");
  return lessor.refusalOf(request);
}

/** Unlike a standalone range, one in a transaction treats only 0 as "now". A negative revision counts as compacted. */
function checkRevision({ revision, compactRevision }: RevisionWindow, asked: number): Refused | undefined {
  if (asked === 0) return undefined;
  if (asked > revision) return refuse("future-revision");
  return asked < compactRevision ? refuse("compacted") : undefined;
}

function* execute(
  state: StoreState,
  { succeeded, ops }: Branch,
  { run, compactRevision }: { readonly run: TxnRun; readonly compactRevision: number },
): Steps<StoreTxnResult | Refused> {
  const { txn, budget, answer } = run;
  const responses: ResponseOp[] = [];
  for (const op of ops) {
    if (op.type === "txn") {
      const response = yield* execute(state, op.branch, { run, compactRevision });
      if (isRefused(response)) return response;
      responses.push({ type: op.type, response });
    } else if (op.type === "put") responses.push({ type: op.type, response: requireAccepted(txn.put(op.request)) });
    else if (op.type === "delete-range")
      responses.push({ type: op.type, response: yield* txn.deleteRange(op.request) });
    else if (answer.areWanted) {
      const window = { revision: txn.revision, compactRevision };
      const response = yield* executeRange(state, op.request, { window, budget, answer });
      if (isRefused(response) && response.refused === "store-replaced") return response;
      responses.push({ type: op.type, response: requireAccepted(response) });
    }
    if (budget.spend(COST.changeKey)) yield;
  }
  return { revision: 0, succeeded, responses };
}

function requireAccepted<T extends object>(answer: T | Refused): T {
  assert(!isRefused(answer), "a transaction is checked before it is executed");
  return answer;
}
