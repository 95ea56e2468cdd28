// Transactions: comparisons, operations, and the builder that puts them together.
import type { MessageInitShape } from "@bufbuild/protobuf";
import {
  Compare_CompareResult,
  Compare_CompareTarget,
  type CompareSchema,
  type RequestOpSchema,
  type TxnRequestSchema,
} from "../../protocol/etcd/proto/index.ts";
import type { Connection } from "../connection/connection.ts";
import { commitTxn } from "./index.ts";
import { type Bytes, type KeySelection, keyRange, toBytes } from "./key-value.ts";
import {
  type DeleteOptions,
  type GetOptions,
  type PutOptions,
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

const RESULTS: Readonly<Record<Relation, Compare_CompareResult>> = {
  "=": Compare_CompareResult.EQUAL,
  "!=": Compare_CompareResult.NOT_EQUAL,
  "<": Compare_CompareResult.LESS,
  ">": Compare_CompareResult.GREATER,
};

/**
 * Conditions. A key that does not exist compares as 0; its value compares as nothing, not even as unequal. A selection of keys holds
 * when all of them hold.
 */
export const compare = {
  version: (key: Bytes, relation: Relation, version: number, keys: KeySelection = {}): Comparison =>
    comparison(key, keys, relation, Compare_CompareTarget.VERSION, { case: "version", value: BigInt(version) }),
  createRevision: (key: Bytes, relation: Relation, revision: number, keys: KeySelection = {}): Comparison =>
    comparison(key, keys, relation, Compare_CompareTarget.CREATE, { case: "createRevision", value: BigInt(revision) }),
  modRevision: (key: Bytes, relation: Relation, revision: number, keys: KeySelection = {}): Comparison =>
    comparison(key, keys, relation, Compare_CompareTarget.MOD, { case: "modRevision", value: BigInt(revision) }),
  value: (key: Bytes, relation: Relation, value: Bytes, keys: KeySelection = {}): Comparison =>
    comparison(key, keys, relation, Compare_CompareTarget.VALUE, { case: "value", value: toBytes(value) }),
  lease: (key: Bytes, relation: Relation, lease: bigint, keys: KeySelection = {}): Comparison =>
    comparison(key, keys, relation, Compare_CompareTarget.LEASE, { case: "lease", value: lease }),
};

/** Operations, carried out in the order given; a get sees what came before it in the same transaction. */
export const op = {
  put: (key: Bytes, value: Bytes, options: PutOptions = {}): Operation => ({
    request: { case: "requestPut", value: toPutRequest(key, value, options) },
  }),
  get: (key: Bytes, options: GetOptions = {}): Operation => ({
    request: { case: "requestRange", value: toRangeRequest(key, options) },
  }),
  delete: (key: Bytes, options: DeleteOptions = {}): Operation => ({
    request: { case: "requestDeleteRange", value: toDeleteRequest(key, options) },
  }),
  /** A transaction within the transaction; all conditions are looked at before anything is done. */
  txn: (txn: TxnParts): Operation => ({ request: { case: "requestTxn", value: toTxnRequest(txn) } }),
};

/** If all of `when` hold, `do` is done, else `otherwise`. */
export interface TxnParts {
  readonly when?: readonly Comparison[] | undefined;
  readonly do?: readonly Operation[] | undefined;
  readonly otherwise?: readonly Operation[] | undefined;
}

/**
 * Builds a transaction: `await client.txn().when(compare.version("k", "=", 0)).do(op.put("k", "v")).otherwise(op.get("k")).commit()`.
 * Each call adds to what was given before. (Not `then`: a thing with a method of that name is taken for a promise.)
 */
export class Txn {
  readonly #connection: Connection;
  readonly #when: Comparison[] = [];
  readonly #do: Operation[] = [];
  readonly #otherwise: Operation[] = [];

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  when(...comparisons: readonly Comparison[]): this {
    this.#when.push(...comparisons);
    return this;
  }

  do(...operations: readonly Operation[]): this {
    this.#do.push(...operations);
    return this;
  }

  otherwise(...operations: readonly Operation[]): this {
    this.#otherwise.push(...operations);
    return this;
  }

  /** Sends it. Rejects as the client's other writes do; a transaction of gets only is a read. */
  async commit({ signal }: { readonly signal?: AbortSignal | undefined } = {}): Promise<TxnResult> {
    const request = toTxnRequest({ when: this.#when, do: this.#do, otherwise: this.#otherwise });
    return commitTxn(this.#connection, request, { kind: kindOf(request), signal });
  }
}

/** Whether a transaction can change anything. */
export function kindOf(request: MessageInitShape<typeof TxnRequestSchema>): "read" | "write" {
  const operations = [...(request.success ?? []), ...(request.failure ?? [])];
  const reads = operations.every(({ request: one }) => {
    if (one?.case === "requestTxn") return one.value !== undefined && kindOf(one.value) === "read";
    return one?.case === "requestRange";
  });
  return reads ? "read" : "write";
}

export function toTxnRequest({ when, do: then, otherwise }: TxnParts): MessageInitShape<typeof TxnRequestSchema> {
  return { compare: [...(when ?? [])], success: [...(then ?? [])], failure: [...(otherwise ?? [])] };
}

function comparison(
  key: Bytes,
  keys: KeySelection,
  relation: Relation,
  target: Compare_CompareTarget,
  targetUnion: NonNullable<Comparison["targetUnion"]>,
): Comparison {
  return { ...keyRange(key, keys), result: RESULTS[relation], target, targetUnion };
}
