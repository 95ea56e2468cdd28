// Generates random store requests. The tables are exhaustive, so a new option, compare target or operation without a
// generator fails to compile.
import { decodeText, encodeText, type Prng } from "../../../base/index.ts";
import type {
  Compare,
  DeleteRangeRequest,
  IncrementRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  SortTarget,
  StoredKeyValue,
  TxnRequest,
  WatchRequest,
} from "../../../db/mvcc/index.ts";
import type { Replica } from "../../../db/replica/index.ts";
import type { Plain } from "./call.ts";

/** The inputs of a generator. It inspects the target replica to choose values at the boundaries of its state. */
export interface GeneratorContext {
  readonly prng: Prng;
  readonly replica: Replica;
}

/**
 * A small key set, so that requests conflict. It includes adjacent keys, keys that are prefixes of others, bytes above
 * 127, and a key longer than 127 bytes.
 */
export const WRITTEN_KEYS = ["x", "x\0", "xa", "xb", "y", "yé", "z", `é${"long".repeat(32)}`];
const READ_KEYS = [...WRITTEN_KEYS, "\0", "held b", "k0"];
const VALUES = ["", "1", "2", "10", "é", "wide".repeat(40)];
/** These IDs do not collide with those of the lease workload, which count up from 1. */
const LEASES = ["1001", "100000002", "7fffffffffffffff", "-5"];

/** The probability and the generator of each optional field. */
type Options<Request> = {
  readonly [Name in keyof Request as object extends Pick<Request, Name> ? Name : never]-?: readonly [
    chance: number,
    draw: (context: GeneratorContext, key: string) => Plain<Required<Request>[Name]>,
  ];
};

const alwaysTrue = () => true;

const SORT_TARGETS: Record<SortTarget, null> = { key: null, version: null, create: null, mod: null, value: null };
const SORT_ORDERS: Record<Required<RangeRequest>["sortOrder"], null> = { none: null, ascend: null, descend: null };
const RESULTS: Record<Compare["result"], null> = { equal: null, "not-equal": null, greater: null, less: null };

export const RANGE_OPTIONS: Options<RangeRequest> = {
  rangeEnd: [0.85, randomRangeEnd],
  limit: [0.4, ({ prng }) => prng.integer({ from: -1, to: 4 })],
  revision: [0.3, randomRevision],
  sortOrder: [0.4, ({ prng }) => prng.pick(namesOf(SORT_ORDERS))],
  sortTarget: [0.5, ({ prng }) => prng.pick(namesOf(SORT_TARGETS))],
  keysOnly: [0.2, alwaysTrue],
  countOnly: [0.1, alwaysTrue],
  minModRevision: [0.12, (context) => lookUpKey(context)?.modRevision ?? 1],
  maxModRevision: [0.12, (context) => lookUpKey(context)?.modRevision ?? 1],
  minCreateRevision: [0.12, (context) => lookUpKey(context)?.createRevision ?? 1],
  maxCreateRevision: [0.12, (context) => lookUpKey(context)?.createRevision ?? 1],
};

export const PUT_OPTIONS: Options<PutRequest> = {
  lease: [0.3, pickLease],
  ttlSeconds: [0.3, ({ prng }) => prng.integer({ from: 1, to: 4 })],
  replacesLease: [0.25, alwaysTrue],
  grantSeconds: [0.2, ({ prng }) => prng.integer({ from: 1, to: 4 })],
  prevKv: [0.3, alwaysTrue],
  ignoreValue: [0.1, alwaysTrue],
  ignoreLease: [0.1, alwaysTrue],
};

export const INCREMENT_OPTIONS: Options<IncrementRequest> = {
  expiry: [0.6, (context) => ({ lease: randomLeaseId(context), ttlSeconds: context.prng.integer({ from: 1, to: 4 }) })],
};

export const DELETE_OPTIONS: Options<DeleteRangeRequest> = {
  rangeEnd: [0.5, randomRangeEnd],
  prevKv: [0.5, alwaysTrue],
};

export const WATCH_OPTIONS: Options<WatchRequest> = {
  rangeEnd: [0.7, randomRangeEnd],
  startRevision: [0.6, randomRevision],
  watchId: [0.3, ({ prng }) => prng.integer({ from: 0, to: 3 })],
  prevKv: [0.5, alwaysTrue],
  noPut: [0.2, alwaysTrue],
  noDelete: [0.2, alwaysTrue],
};

/** Generates an operand for each compare target, given the current version of the compared key. */
export const COMPARE_TARGETS: {
  readonly [Target in Compare["target"]]: (
    context: GeneratorContext,
    kv: StoredKeyValue | undefined,
  ) => Plain<Pick<Compare & { target: Target }, "target" | "operand">>;
} = {
  version: ({ prng }, kv) => ({ target: "version", operand: randomNear(prng, kv?.version ?? 0) }),
  create: ({ prng }, kv) => ({ target: "create", operand: randomNear(prng, kv?.createRevision ?? 0) }),
  mod: ({ prng }, kv) => ({ target: "mod", operand: randomNear(prng, kv?.modRevision ?? 0) }),
  value: ({ prng }, kv) => ({
    target: "value",
    operand: kv && prng.chance(0.5) ? decodeText(kv.value) : prng.pick(VALUES),
  }),
  lease: (context, kv) => ({
    target: "lease",
    operand: context.prng.chance(0.5) ? (kv?.lease ?? 0n).toString(16) : pickLease(context),
  }),
};

export interface TxnShape {
  /** The levels of nesting that are left. */
  readonly depth: number;
  readonly isReadOnly: boolean;
}

export const OPERATIONS: {
  readonly [Type in RequestOp["type"]]: (
    context: GeneratorContext,
    shape: TxnShape,
  ) => Plain<RequestOp & { type: Type }>;
} = {
  range: (context) => ({ type: "range", request: randomRange(context) }),
  put: (context) => ({ type: "put", request: randomPut(context) }),
  "delete-range": (context) => ({ type: "delete-range", request: randomDelete(context) }),
  txn: (context, shape) => ({ type: "txn", request: randomTxn(context, { ...shape, depth: shape.depth - 1 }) }),
};

export function randomRange(context: GeneratorContext): Plain<RangeRequest> {
  const key = context.prng.pick(READ_KEYS);
  return { key, ...randomOptions(context, RANGE_OPTIONS, key) };
}

export function randomPut(context: GeneratorContext): Plain<PutRequest> {
  const key = context.prng.pick(WRITTEN_KEYS);
  const { lease, ttlSeconds, replacesLease, grantSeconds, ...options } = randomOptions(context, PUT_OPTIONS, key);
  const value = options.ignoreValue === true ? "" : context.prng.pick(VALUES);
  if (grantSeconds !== undefined && options.ignoreLease !== true)
    return { key, value, ...options, lease: randomLeaseId(context), grantSeconds };
  if (ttlSeconds !== undefined && options.ignoreLease !== true)
    return {
      key,
      value,
      ...options,
      lease: randomLeaseId(context),
      ttlSeconds,
      ...(replacesLease && { replacesLease }),
    };
  return { key, value, ...options, ...(lease !== undefined && options.ignoreLease !== true && { lease }) };
}

/** Generates an increment, often of a leased key, whose lease must be preserved. The largest deltas test overflow. */
export function randomIncrement(context: GeneratorContext): Plain<IncrementRequest> {
  const { prng } = context;
  const leased = WRITTEN_KEYS.filter((key) => lookUpKey(context, key)?.lease);
  const key = prng.pick(leased.length > 0 && prng.chance(0.4) ? leased : WRITTEN_KEYS);
  const delta = prng.pick([1, 1, 0, -1, -12, Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER]);
  return { key, delta, ...randomOptions(context, INCREMENT_OPTIONS, key) };
}

export function randomDelete(context: GeneratorContext): Plain<DeleteRangeRequest> {
  const key = context.prng.pick(WRITTEN_KEYS);
  return { key, ...randomOptions(context, DELETE_OPTIONS, key) };
}

export function randomWatch(context: GeneratorContext): Plain<WatchRequest> {
  const key = context.prng.pick(READ_KEYS);
  return { key, ...randomOptions(context, WATCH_OPTIONS, key) };
}

export function randomTxn(context: GeneratorContext, shape: TxnShape): Plain<TxnRequest> {
  const { prng } = context;
  const types = namesOf(OPERATIONS).filter((type) =>
    type === "txn" ? shape.depth > 0 : type === "range" || !shape.isReadOnly,
  );
  const randomList = <Item>(counts: readonly number[], generate: () => Item) =>
    Array.from({ length: prng.pick(counts) }, generate);
  const operation = () => OPERATIONS[prng.pick(types)](context, shape);
  return {
    compare: randomList([0, 1, 1, 2], () => randomCompare(context)),
    success: randomList([1, 2, 3], operation),
    failure: randomList([0, 1, 2], operation),
  };
}

/** A transaction that puts most keys, so that ranges have something to filter, sort and compare. */
export function randomBulkPut(context: GeneratorContext): Plain<TxnRequest> {
  const { prng } = context;
  const lease = prng.chance(0.3) ? { lease: pickLease(context) } : {};
  const success = prng
    .shuffle(WRITTEN_KEYS)
    .slice(prng.integer({ from: 0, to: 4 }))
    .map(
      (key) => ({ type: "put", request: { key, value: prng.pick(VALUES), ...(prng.chance(0.5) && lease) } }) as const,
    );
  return { compare: [], success, failure: [] };
}

/** Generates a transaction that both puts and deletes one key, in a random order and in random nested branches. */
export function randomOverlappingTxn(context: GeneratorContext): Plain<TxnRequest> {
  const { prng } = context;
  const key = prng.pick(WRITTEN_KEYS);
  const put = (): Plain<RequestOp> => {
    const ignoreFlags = prng.pick([{}, {}, { ignoreValue: true }, { ignoreLease: true }]);
    return { type: "put", request: { key, value: "", ...ignoreFlags } };
  };
  const deletion = (): Plain<RequestOp> => {
    return { type: "delete-range", request: { key, rangeEnd: prng.chance(0.7) ? "\0" : randomRangeEnd(context, key) } };
  };
  const nested = (write: () => Plain<RequestOp>, depth: number): Plain<RequestOp> => {
    if (depth === 0 || prng.chance(0.4)) return write();
    const branch = () => (prng.chance(0.8) ? [nested(write, depth - 1)] : []);
    return { type: "txn", request: { compare: [randomCompare(context)], success: branch(), failure: branch() } };
  };
  return { compare: [], success: prng.shuffle([nested(deletion, 1), nested(put, 2)]), failure: [] };
}

function randomCompare(context: GeneratorContext): Plain<Compare> {
  const { prng } = context;
  const key = prng.pick(WRITTEN_KEYS);
  const range = prng.chance(0.4) ? { key, rangeEnd: randomRangeEnd(context, key) } : { key };
  const target = COMPARE_TARGETS[prng.pick(namesOf(COMPARE_TARGETS))](context, lookUpKey(context, key));
  return { ...range, result: prng.pick(namesOf(RESULTS)), ...target };
}

/** The end of a range: mostly a later key or no bound, sometimes one that selects a single key or none. */
export function randomRangeEnd({ prng }: GeneratorContext, key: string): string {
  if (prng.chance(0.15)) return prng.pick(["", ...WRITTEN_KEYS]);
  return prng.pick(["\0", "\0", ...WRITTEN_KEYS.filter((end) => end > key)]);
}

/** Picks a revision within the retained history, at one of its boundaries, or just outside it. */
export function randomRevision({ prng, replica }: GeneratorContext): number {
  const { revision, compactRevision } = replica.watchable.store;
  const within = prng.integer({ from: Math.max(1, compactRevision), to: revision });
  return prng.pick([within, within, randomNear(prng, revision), randomNear(prng, compactRevision)]);
}

/** Picks a lease ID, usually of an existing lease. */
export function pickLease({ prng, replica }: GeneratorContext): string {
  const granted = replica.watchable.store.leases().map(({ id }) => id.toString(16));
  const own = LEASES.filter((id) => granted.includes(id));
  return prng.pick(own.length > 0 && prng.chance(0.85) ? own : LEASES);
}

export function randomLeaseId({ prng }: GeneratorContext): string {
  return prng.pick(LEASES);
}

export function namesOf<Name extends string>(table: Readonly<Record<Name, unknown>>): Name[] {
  return Object.keys(table) as Name[];
}

function randomOptions<
  Table extends Record<string, readonly [number, (context: GeneratorContext, key: string) => unknown]>,
>(context: GeneratorContext, table: Table, key: string) {
  const options: Record<string, unknown> = {};
  const chosen = Object.entries(table).filter((option) => context.prng.chance(option[1][0]));
  for (const [name, [, generate]] of chosen) options[name] = generate(context, key);
  return options as { readonly [Name in keyof Table]?: ReturnType<Table[Name][1]> };
}

/** The current version of a key, if it exists. */
function lookUpKey({ prng, replica }: GeneratorContext, key = prng.pick(WRITTEN_KEYS)): StoredKeyValue | undefined {
  const found = replica.watchable.store.range({ key: encodeText(key) });
  return "kvs" in found ? found.kvs[0] : undefined;
}

function randomNear(prng: Prng, value: number): number {
  return value + prng.pick([-1, 0, 0, 1]);
}
