// Executes transactions in three passes: choose the branches, check that they can be executed, and execute them. The
// store has no rollback, so every error must be found before the first write. These checks cannot rely on
// check-request.ts, because the log entry may have been proposed by an older release that validated less.
import { assert, type Steps } from "../../base/index.ts";
import { compareBytes, type KeyText, textOf } from "./bytes.ts";
import type { Version } from "./key-history.ts";
import { inRange, type KeyInterval, keyInterval } from "./key-index.ts";
import { ABSENT, compareLeaseIds } from "./key-value.ts";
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

/** The number of keys that `visitsTooMany` visits between two checks of the step budget. */
const COUNT_BATCH_KEYS = 1000;

type Operation = Exclude<RequestOp, { type: "txn" }>;

/** The branch that a transaction takes. Each nested transaction is replaced by the branch that it takes. */
interface Branch {
  readonly succeeded: boolean;
  readonly ops: readonly (Operation | { readonly type: "txn"; readonly branch: Branch })[];
}

/** The state of one execution. */
export interface TxnRun {
  readonly txn: WriteTxn;
  readonly budget: StepBudget;
  readonly responseRecords: ResponseRecords;
}

/** Tracks the keys that a transaction visits, to enforce `visitsMax`. */
interface Visits {
  readonly max: number;
  /** The key ranges that the comparisons have covered so far. */
  readonly ranges: KeyInterval[];
  /** The number of keys that have been compared so far. */
  compared: number;
}

/**
 * Executes `request` atomically within `run.txn`, or rejects it without a change. Besides etcd's reasons, it is
 * rejected if its comparisons, ranges and deletions visit more than `visitsMax` keys. That depends only on the store
 * and the request, so all members reach the same decision.
 */
export function* executeTxn(
  state: StoreState,
  { request, visitsMax = Number.POSITIVE_INFINITY }: Pick<TxnCommand, "request" | "visitsMax">,
  run: TxnRun,
): Steps<StoreTxnResult | Refused> {
  const { revision, compactRevision } = state;
  const window = { revision, compactRevision };
  const visits = { max: visitsMax, ranges: [], compared: 0 };
  const evaluation = { window, budget: run.budget, visits };
  const branch = yield* choose(state, request, evaluation);
  const ops = operationsOf(branch);
  const refused = check(state, ops, window);
  if (refused !== undefined) return refused;
  if (yield* visitsTooMany(state, ops, evaluation)) return refuse("txn-too-large");
  if (yield* keepsDeleted(ops, run.budget)) return refuse("duplicate-key");
  const result = yield* execute(state, branch, { run, compactRevision });
  if (isRefused(result)) return result;
  return { revision: run.txn.revision, succeeded: result.succeeded, responses: result.responses };
}

/** The state that is shared while the branches are chosen and the visited keys are counted. */
interface Evaluation {
  readonly window: RevisionWindow;
  readonly budget: StepBudget;
  readonly visits: Visits;
}

/**
 * Evaluates the comparisons to choose a branch. All of them, even nested ones, see the state before the transaction.
 */
function* choose(state: StoreState, { compare, success, failure }: TxnRequest, evaluation: Evaluation): Steps<Branch> {
  let succeeded = true;
  for (const condition of compare) {
    succeeded = yield* holds(state, condition, evaluation);
    if (!succeeded) break;
  }
  const ops: Branch["ops"][number][] = [];
  for (const op of succeeded ? success : failure) {
    if (op.type === "txn") ops.push({ type: op.type, branch: yield* choose(state, op.request, evaluation) });
    else ops.push(op);
  }
  return { succeeded, ops };
}

/** Evaluates one comparison, and records it in `visits`. A comparison on a range must hold for every key in it. */
function* holds(state: StoreState, compare: Compare, { window, budget, visits }: Evaluation): Steps<boolean> {
  const { from, to } = keyInterval(compare.key, compare.rangeEnd);
  const isSingleKey = to === undefined;
  const keysMax = state.thresholds.compareBatchKeys;
  let isEmpty = true;
  let holdsForAll = true;
  let end = to; // the end of the visited range, which stops just after the first key that fails
  let next: KeyText | undefined = from;
  // Once `visits.max` is exceeded, the result no longer matters, because the transaction will be rejected.
  while (next !== undefined && holdsForAll && visits.compared <= visits.max) {
    next = state.index.visit({ from: next, to }, { at: window.revision, keysMax }, (version) => {
      if (!holdsForAll) return;
      visits.compared++;
      isEmpty = false;
      holdsForAll = matches(difference(state, compare, version), compare);
      if (!holdsForAll && !isSingleKey) end = `${version.key}\0`;
    });
    if (budget.spend(isSingleKey ? COST.visitKey : keysMax * COST.readRecord)) yield;
  }
  visits.ranges.push({ from, to: end });
  // As in etcd, a missing key compares as zero, but every comparison of its value fails.
  if (isEmpty) return compare.target !== "value" && matches(difference(state, compare, undefined), compare);
  return holdsForAll;
}

/**
 * Compares the key's target field with the operand, and returns a negative number, zero or a positive number. `version`
 * is undefined if the key does not exist.
 */
function difference(state: StoreState, compare: Compare, version: Version | undefined): number {
  switch (compare.target) {
    case "version":
      return (version?.version ?? 0) - compare.operand;
    case "create":
      return (version?.createRevision ?? 0) - compare.operand;
    case "mod":
      return (version?.main ?? 0) - compare.operand;
    case "value": {
      const kv = version === undefined ? ABSENT : fetch(state, version);
      return compareBytes(kv.value, compare.operand);
    }
    default: {
      // The target is "lease". The lease of the newest version is known without reading its record.
      if (version === undefined) return compareLeaseIds(ABSENT.lease, compare.operand);
      const kv = newestKey(state, version) ?? fetch(state, version);
      return compareLeaseIds(kv.lease, compare.operand);
    }
  }
}

function matches(difference: number, { result }: Compare): boolean {
  if (result === "equal") return difference === 0;
  if (result === "not-equal") return difference !== 0;
  return result === "greater" ? difference > 0 : difference < 0;
}

/**
 * Returns the reason why the operations cannot be executed, if there is one. As in etcd, all puts are checked before
 * all ranges.
 */
function check(state: StoreState, ops: readonly Operation[], window: RevisionWindow): Refused | undefined {
  const usedLeases = new Set<PutRequest["lease"]>();
  for (const op of ops) {
    if (op.type !== "put") continue;
    const refused = checkPut(state, op.request);
    if (refused !== undefined) return refused;
    // A put cannot grant a lease id that an earlier put in this transaction uses, and may have granted.
    if (op.request.grantSeconds !== undefined && usedLeases.has(op.request.lease)) return refuse("lease-exists");
    usedLeases.add(op.request.lease);
  }
  for (const op of ops) {
    if (op.type !== "range") continue;
    const refused = checkRevision(window, op.request.revision ?? 0);
    if (refused !== undefined) return refused;
  }
  return undefined;
}

/** Flattens a branch and its nested branches into a list of operations, in execution order. */
function operationsOf({ ops }: Branch, found: Operation[] = []): readonly Operation[] {
  for (const op of ops) {
    if (op.type === "txn") operationsOf(op.branch, found);
    else found.push(op);
  }
  return found;
}

/**
 * Returns whether the comparisons and `ops` together cover more than `visits.max` keys. Deleted keys count, because
 * earlier releases count them and all members must agree. Compacted keys don't count, because members remove them from
 * the index at different times.
 */
function* visitsTooMany(
  state: StoreState,
  ops: readonly Operation[],
  { window, budget, visits }: Evaluation,
): Steps<boolean> {
  const { index } = state;
  // There is no need to count if the limit would hold even if every range covered the whole index.
  if ((visits.ranges.length + ops.length) * index.size <= visits.max) return false;
  const ranges = [...visits.ranges];
  for (const op of ops) if (op.type !== "put") ranges.push(keyInterval(op.request.key, op.request.rangeEnd));
  // Count the keys that survive the latest compaction, whether or not this member has finished it.
  const chunk = { at: window.compactRevision, keysMax: COUNT_BATCH_KEYS };
  const compaction = { isFinished: state.compaction === undefined };
  let visitsLeft = visits.max;
  for (const { from, to } of ranges) {
    for (let rest: KeyText | undefined = from; rest !== undefined && visitsLeft >= 0;) {
      const { count, next } = index.countRetained({ from: rest, to }, chunk, compaction);
      visitsLeft -= count;
      rest = next;
      // A range's last batch may be short, so it is charged as one lookup instead of a full batch.
      if (budget.spend(next === undefined ? COST.readRecord : COUNT_BATCH_KEYS * COST.visitKey)) yield;
    }
  }
  return visitsLeft < 0;
}

/**
 * Returns whether a put would keep the value or lease of a key that an earlier operation has deleted. Releases up to
 * 0.2.0 crash on exactly these transactions. Rejecting any other would make their stores diverge from ours.
 */
function* keepsDeleted(ops: readonly Operation[], budget: StepBudget): Steps<boolean> {
  const deleted: KeyInterval[] = [];
  /** For each key, the number of deletions before its last put. */
  const deletionsBeforePut = new Map<KeyText, number>();
  for (const { type, request } of ops) {
    if (type === "delete-range") deleted.push(keyInterval(request.key, request.rangeEnd));
    if (type !== "put" || deleted.length === 0) continue;
    const key = textOf(request.key);
    if (needsExistingKey(request)) {
      // Only a deletion after the key's last put matters, because that put has created the key again.
      const firstRelevant = deletionsBeforePut.get(key) ?? 0;
      const isDeleted = deleted.findLastIndex((range) => inRange(range, key)) >= firstRelevant;
      if (isDeleted) return true;
      if (budget.spend(deleted.length * COST.visitKey)) yield;
    }
    deletionsBeforePut.set(key, deleted.length);
  }
  return false;
}

function checkPut({ index, lessor, revision }: StoreState, request: PutRequest): Refused | undefined {
  if (needsExistingKey(request) && index.at(textOf(request.key), revision) === undefined)
    return refuse("key-not-found");
  return lessor.refusalOf(request);
}

/**
 * Checks the revision of a range in a transaction. Unlike in a standalone range, only 0 means the current revision: a
 * negative revision is compared with the compaction revision like any other.
 */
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
  const { txn, budget, responseRecords } = run;
  const responses: ResponseOp[] = [];
  for (const op of ops) {
    if (op.type === "txn") {
      const response = yield* execute(state, op.branch, { run, compactRevision });
      if (isRefused(response)) return response;
      responses.push({ type: op.type, response });
    } else if (op.type === "put") {
      responses.push({ type: op.type, response: requireAccepted(txn.put(op.request)) });
    } else if (op.type === "delete-range") {
      responses.push({ type: op.type, response: yield* txn.deleteRange(op.request) });
    } else if (responseRecords.areWanted) {
      // A range changes nothing, so it is read only if a client waits for the response, and the response is not full.
      const window = { revision: txn.revision, compactRevision };
      const response = yield* executeRange(state, op.request, { window, budget, responseRecords });
      // `check` has ruled out every error but one: a snapshot may replace the store during a read-only transaction.
      if (isRefused(response) && response.refused === "store-replaced") return response;
      responses.push({ type: op.type, response: requireAccepted(response) });
    }
    if (budget.spend(COST.changeKey)) yield;
  }
  // As in etcd, a nested transaction reports revision 0. `executeTxn` sets the revision of the outermost one.
  return { revision: 0, succeeded, responses };
}

function requireAccepted<T extends object>(result: T | Refused): T {
  assert(!isRefused(result), "a transaction is checked before it is executed");
  return result;
}
