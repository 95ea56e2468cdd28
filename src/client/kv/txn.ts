// Transactions: comparisons, operations, and the builder that puts them together.
import { types } from "node:util";
import type { MessageInitShape } from "@bufbuild/protobuf";
import {
  Compare_CompareResult,
  Compare_CompareTarget,
  type CompareSchema,
  type RequestOpSchema,
  type TxnRequestSchema,
} from "../../protocol/etcd/proto/index.ts";
import {
  checkLeniently,
  checkOptions,
  checkValue,
  type Identified,
  idOf,
  is,
  isObject,
  itemsOf,
  type OptionRules,
  rule,
  signalOf,
  type ValueRule,
} from "../arguments.ts";
import type { Cancellable, Connection } from "../connection/connection.ts";
import { commitTxn } from "./index.ts";
import { type Bytes, KEY_SELECTION, type KeySelection, keyRange, toBytes } from "./key-value.ts";
import { checkNesting } from "./limits.ts";
import {
  checkKeyOptions,
  DELETE_RULES,
  type DeleteOptions,
  GET_RULES,
  type GetOptions,
  PUT_RULES,
  type PutOperationOptions,
  refuseTtl,
  toDeleteRequest,
  toPutRequest,
  toRangeRequest,
} from "./options.ts";
import type { TxnResult } from "./results.ts";

/** A condition of a transaction. Made by `compare`. */
export type Comparison = MessageInitShape<typeof CompareSchema>;
/** One operation of a transaction. Made by `op`. */
export type Operation = MessageInitShape<typeof RequestOpSchema>;

export type Relation = "=" | "!=" | "<" | ">";

/** With JavaScript's spellings. */
const RESULTS: Readonly<Record<Relation | "==" | "===" | "!==", Compare_CompareResult>> = {
  "=": Compare_CompareResult.EQUAL,
  "==": Compare_CompareResult.EQUAL,
  "===": Compare_CompareResult.EQUAL,
  "!=": Compare_CompareResult.NOT_EQUAL,
  "!==": Compare_CompareResult.NOT_EQUAL,
  "<": Compare_CompareResult.LESS,
  ">": Compare_CompareResult.GREATER,
};

const RELATION = rule('"=", "!=", "<" or ">"', (value) => Object.hasOwn(RESULTS, String(value)));
const COMPARISON = rule(
  "made by compare, or lock.held",
  (value) => isObject(value) && "key" in value && types.isUint8Array(value.key),
);
const OPERATION = rule("made by op", (value) => isObject(value) && "request" in value);

/**
 * Conditions. The counters of a missing key compare as 0; any comparison of its value is false, even "!=". A condition
 * on a range must hold for all its keys.
 */
export const compare = {
  /**
   * Compares how often a key was put since its creation.
   * @throws TypeError for an argument of the wrong kind.
   */
  version: (key: Bytes, relation: Relation, version: number, keys: KeySelection = {}): Comparison =>
    comparison(key, keys, relation, Compare_CompareTarget.VERSION, {
      case: "version",
      value: counter("version", version),
    }),
  /**
   * Compares the revision that created a key.
   * @throws TypeError for an argument of the wrong kind.
   */
  createRevision: (key: Bytes, relation: Relation, revision: number, keys: KeySelection = {}): Comparison =>
    comparison(key, keys, relation, Compare_CompareTarget.CREATE, {
      case: "createRevision",
      value: counter("createRevision", revision),
    }),
  /**
   * Compares the revision of a key's last change.
   * @throws TypeError for an argument of the wrong kind.
   */
  modRevision: (key: Bytes, relation: Relation, revision: number, keys: KeySelection = {}): Comparison =>
    comparison(key, keys, relation, Compare_CompareTarget.MOD, {
      case: "modRevision",
      value: counter("modRevision", revision),
    }),
  /**
   * Compares a key's value, byte by byte.
   * @throws TypeError for an argument of the wrong kind.
   */
  value: (key: Bytes, relation: Relation, value: Bytes, keys: KeySelection = {}): Comparison =>
    comparison(key, keys, relation, Compare_CompareTarget.VALUE, { case: "value", value: toBytes(value, "value") }),
  /**
   * Compares the id of a key's lease.
   * @throws TypeError for an argument of the wrong kind.
   */
  lease: (key: Bytes, relation: Relation, lease: Identified, keys: KeySelection = {}): Comparison =>
    comparison(key, keys, relation, Compare_CompareTarget.LEASE, {
      case: "lease",
      value: idOf("compare.lease", "the lease", lease),
    }),
};

const conjunctions = new WeakMap<Comparison, readonly Comparison[]>();

/** The default of --max-txn-ops. */
const CONDITIONS_MAX = 128;

/** @internal One condition that stands for two. In a raw request or a full transaction, it is only the first. */
export function both(first: Comparison, second: Comparison): Comparison {
  conjunctions.set(first, [first, second]);
  return first;
}

/** Operations. They are applied in order, so a get sees earlier writes of its transaction. */
export const op = {
  /**
   * As `client.put`.
   * @throws TypeError for `ttlSeconds` without a lease, and for an argument of the wrong kind.
   */
  put: (key: Bytes, value: Bytes, options: PutOperationOptions = {}): Operation => {
    refuseTtl("op.put", options);
    checkLeniently("op.put", options, PUT_RULES);
    return { request: { case: "requestPut", value: toPutRequest(key, value, options) } };
  },
  /**
   * As `client.get`.
   * @throws TypeError for an argument of the wrong kind.
   */
  get: (key: Bytes, options: GetOptions = {}): Operation => {
    checkKeyOptions("op.get", options, GET_RULES);
    return { request: { case: "requestRange", value: toRangeRequest(key, options) } };
  },
  /**
   * As `client.delete`.
   * @throws TypeError for an argument of the wrong kind.
   */
  delete: (key: Bytes, options: DeleteOptions = {}): Operation => {
    checkKeyOptions("op.delete", options, DELETE_RULES);
    return { request: { case: "requestDeleteRange", value: toDeleteRequest(key, options) } };
  },
  /**
   * A nested transaction. All conditions are evaluated before any operation is applied.
   * @throws TypeError for an argument of the wrong kind.
   */
  txn: (txn: TxnParts): Operation => {
    checkOptions("op.txn", txn, TXN_PARTS);
    return { request: { case: "requestTxn", value: toTxnRequest(txn) } };
  },
};

/** If all conditions in `when` hold, the operations in `do` are applied, else those in `otherwise`. */
export interface TxnParts {
  readonly when?: readonly Comparison[] | undefined;
  readonly do?: readonly Operation[] | undefined;
  readonly otherwise?: readonly Operation[] | undefined;
}

export const TXN_PARTS: OptionRules<TxnParts> = { when: is.anything, do: is.anything, otherwise: is.anything };

/**
 * Builds a transaction: `await client.txn().when(compare.version("k", "=", 0)).do(op.put("k",
 * "v")).otherwise(op.get("k")).commit()`. Each call appends. No method is named `then`, because `await` would mistake
 * the builder for a promise.
 */
export class Txn {
  readonly #connection: Connection;
  readonly #when: Comparison[];
  readonly #do: Operation[];
  readonly #otherwise: Operation[];

  /** @internal */
  constructor(connection: Connection, parts: TxnParts = {}) {
    this.#connection = connection;
    this.#when = itemsOf<Comparison>(parts.when ?? []);
    this.#do = itemsOf<Operation>(parts.do ?? []);
    this.#otherwise = itemsOf<Operation>(parts.otherwise ?? []);
  }

  /** @internal The operations that a transaction applies if its conditions hold. */
  static operationsOf(txn: Txn): readonly Operation[] {
    return txn.#do;
  }

  /** Adds conditions, which must all hold. Never throws: `commit` checks them. */
  when(...comparisons: readonly Comparison[]): this {
    this.#when.push(...comparisons);
    return this;
  }

  /** Adds operations for the case that the conditions hold. Never throws: `commit` checks them. */
  do(...operations: readonly Operation[]): this {
    this.#do.push(...operations);
    return this;
  }

  /** Adds operations for the case that a condition fails. Never throws: `commit` checks them. */
  otherwise(...operations: readonly Operation[]): this {
    this.#otherwise.push(...operations);
    return this;
  }

  /**
   * Sends the transaction. It is retried like a read if it has only gets, and otherwise like a write. A failed
   * condition is no error: check `succeeded`.
   * @throws TypeError for a condition or an operation that `compare` or `op` hasn't made.
   * @throws RpcError in an outage, or after a refusal: "invalid-argument" if it writes a key twice, or exceeds a limit.
   * @throws IndeterminateError if the write may have been applied.
   */
  async commit(options: Cancellable = {}): Promise<TxnResult> {
    const signal = signalOf("txn.commit", options);
    const request = toTxnRequest({ when: this.#when, do: this.#do, otherwise: this.#otherwise });
    checkNesting(request);
    return commitTxn(this.#connection, request, { kind: kindOf(request), signal });
  }
}

/** @internal Whether a transaction can change anything. */
export function kindOf(request: MessageInitShape<typeof TxnRequestSchema>): "read" | "write" {
  for (const { request: one } of [...(request.success ?? []), ...(request.failure ?? [])]) {
    const reads =
      one?.case === "requestTxn"
        ? one.value !== undefined && kindOf(one.value) === "read"
        : one?.case === "requestRange";
    if (!reads) return "write";
  }
  return "read";
}

export function toTxnRequest({ when, do: then, otherwise }: TxnParts): MessageInitShape<typeof TxnRequestSchema> {
  const conditions = listOf("a condition", when, COMPARISON);
  const expanded = conditions.flatMap((one) => conjunctions.get(one) ?? one);
  return {
    compare: expanded.length > CONDITIONS_MAX ? conditions : expanded,
    success: listOf("an operation", then, OPERATION),
    failure: listOf("an operation", otherwise, OPERATION),
  };
}

/** A checked copy. JavaScript programs also pass one item for a list, and a list for an item. */
function listOf<T>(name: string, items: readonly T[] | undefined, itemRule: ValueRule): T[] {
  const list = itemsOf<T>(items ?? []).flat() as T[];
  for (const item of list) checkValue("txn", name, item, itemRule);
  return list;
}

function counter(name: string, value: number): bigint {
  checkValue(`compare.${name}`, "the operand", value, is.integer);
  return BigInt(value);
}

function comparison(
  key: Bytes,
  keys: KeySelection,
  relation: Relation,
  target: Compare_CompareTarget,
  targetUnion: NonNullable<Comparison["targetUnion"]>,
): Comparison {
  const method = `compare.${targetUnion.case}`;
  checkValue(method, "the relation", relation, RELATION);
  checkLeniently(method, keys, KEY_SELECTION);
  return { ...keyRange(key, keys), result: RESULTS[relation], target, targetUnion };
}
