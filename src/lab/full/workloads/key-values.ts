// The key-value workload: calls randomly chosen client methods one after another, and records each outcome.
import { type Client, compare, IndeterminateError, op, RpcError, type Transaction } from "../../../client/index.ts";
import type { TransactionOutput, TransactionStep } from "../../checker/index.ts";
import type { RecordedCall } from "../evidence.ts";
import type { ExpectedError } from "../stage.ts";
import { AREAS, type Area, keysOfArea, LEASED_PREFIX, whenPermitted } from "../users.ts";
import { type Actor, homeArea } from "./actor.ts";
import { noteKeys, noteRange, recordedGet, recordedGetKey } from "./answers.ts";
import { drawComparison } from "./comparisons.ts";
import { drawKeyTtl } from "./expiring-keys.ts";
import { INVALID_REQUESTS } from "./invalid-requests.ts";

/** The arguments of a call. */
interface Request {
  readonly actor: Actor;
  readonly client: Client;
  readonly area: Area;
  /** Two different keys under the prefix. */
  readonly key: string;
  readonly other: string;
  readonly mark: string;
  readonly signal: AbortSignal | undefined;
  /**
   * Records the call's reads and writes for the linearizability check. Call it before sending a write, because the
   * write may be applied without ever returning.
   */
  readonly does: (...steps: readonly TransactionStep[]) => void;
  /** The errors that are expected for this request even without faults. A method may add to the list. */
  readonly expected: ExpectedError[];
}

interface Answer {
  readonly revision: number | undefined;
  readonly output?: TransactionOutput;
}

interface Method {
  readonly type: "read" | "write";
  /**
   * Restricts the method to the user's own key prefix, where permissions never change. Set it if the response does not
   * necessarily reflect the current permissions.
   */
  readonly usesOwnPrefix?: boolean;
  readonly send: (request: Request) => Promise<Answer>;
}

const METHODS: Readonly<Record<string, Method>> = {
  get: { type: "read", send: get },
  "serializable get": { type: "read", usesOwnPrefix: true, send: getSerializable },
  "get of the past": { type: "read", usesOwnPrefix: true, send: getPast },
  "get with options": { type: "read", send: getWithOptions },
  "reading transaction": { type: "read", send: readInTransaction },
  put: { type: "write", send: put },
  "put with a TTL": { type: "write", usesOwnPrefix: true, send: putWithTtl },
  "invalid request": { type: "write", usesOwnPrefix: true, send: sendInvalid },
  comparisons: { type: "write", send: compareAndPut },
  cas: { type: "write", send: compareAndSwap },
  move: { type: "write", send: move },
  update: { type: "write", send: update },
  transaction: { type: "write", send: transaction },
};
/** Gets are chosen three times as often as other methods, because they detect stale responses. */
const DRAWN = Object.entries(METHODS).flatMap((entry) => (entry[0] === "get" ? [entry, entry, entry] : [entry]));

/** Makes one call of a random method. */
export function callOnce(actor: Actor): Promise<void> {
  // The recovery phase waits until each app has completed a write.
  if (actor.stage.phase !== "faults" && actor.random.chance(0.5)) return putOnce(actor);
  return makeCall(actor, ...actor.random.pick(DRAWN));
}

export function putOnce(actor: Actor): Promise<void> {
  return makeCall(actor, "put", { type: "write", usesOwnPrefix: true, send: put });
}

async function makeCall(actor: Actor, name: string, { type, usesOwnPrefix = false, send }: Method): Promise<void> {
  const { stage, app, client, random } = actor;
  const { run, evidence } = stage;
  const area = usesOwnPrefix || random.chance(0.5) ? homeArea(actor) : random.pick(AREAS);
  const [key = "", other = ""] = random.shuffle(keysOfArea(area));
  const operation = evidence.calls.size + 1;
  const mark = `v${operation}`;
  const access = { area, type };
  const call: RecordedCall = {
    app: app.name,
    user: app.user,
    name,
    access,
    mark,
    invokedAt: run.nowMs,
    steps: [],
    outcome: undefined,
  };
  evidence.calls.set(mark, call);
  const traced = { operation, client: app.name };
  run.emit((at) => ({
    type: "client-invoke",
    at,
    ...traced,
    name,
    ...(type === "write" ? { key, value: mark } : { key: area }),
  }));
  const signal = drawSignal(actor);
  const expected: ExpectedError[] = ["permission-denied"];
  const does: Request["does"] = (...steps) => {
    call.steps = steps;
  };
  try {
    const { revision, output = [] } = await send({ actor, client, area, key, other, mark, signal, does, expected });
    call.outcome = { type: "answered", at: run.nowMs, revision, output };
    if (type === "write") evidence.acknowledged = Math.max(evidence.acknowledged, revision ?? 0);
    run.emit((at) => ({ type: "client-return", at, ...traced, outcome: "ok" }));
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    if (signal?.aborted === true || client.connection.ended.aborted) expected.push("cancelled");
    stage.noteError(error, ...expected);
    const { code, message } = error;
    if (!(error instanceof IndeterminateError)) call.outcome = { type: "refused", at: run.nowMs, code, message };
    run.emit((at) => ({
      type: "client-return",
      at,
      ...traced,
      outcome: call.outcome ? "fail" : "unknown",
      detail: message,
    }));
  }
  count(actor, call);
}

/** Returns a timeout signal if the app cancels its calls. Some signals fire within a round trip or two. */
function drawSignal({ stage, app, random }: Actor): AbortSignal | undefined {
  if (app.cancelAfterMs === undefined) return undefined;
  const isEarly = stage.phase === "faults" && random.chance(0.4);
  return AbortSignal.timeout(isEarly ? random.integer({ from: 0, to: 10 }) : app.cancelAfterMs);
}

function count({ stage, name }: Actor, { user, access, invokedAt, outcome }: RecordedCall): void {
  const { counts, plan } = stage;
  if (outcome === undefined) {
    counts["writes of unknown outcome"]++;
  } else if (outcome.type === "refused") {
    counts[outcome.code === "permission-denied" ? "calls denied" : "calls refused or unanswered, and not applied"]++;
  } else {
    counts["calls answered"]++;
    if (plan.hasAuth && whenPermitted(user, access) === "on loan") counts["calls served on a lent role"]++;
    if (access.type === "write") stage.served(name, invokedAt);
  }
}

async function get({ actor, area, signal, does }: Request): Promise<Answer> {
  const { header, kvs } = await recordedGet(actor, { key: area, prefix: true }, { signal });
  const keys = keysOfArea(area);
  does(...keys.map((key) => ({ kind: "read", key }) as const));
  return { revision: header.revision, output: keys.map((key) => kvs.find((kv) => kv.keyText === key)?.text ?? null) };
}

async function getSerializable({ actor, area, signal }: Request): Promise<Answer> {
  await recordedGet(actor, { key: area, prefix: true }, { serializable: true, signal });
  return { revision: undefined };
}

async function getPast({ actor, area, signal }: Request): Promise<Answer> {
  const { evidence } = actor.stage;
  const revision = Math.max(1, evidence.revision - actor.random.integer({ from: 0, to: 20 }));
  try {
    await recordedGet(actor, { key: area, prefix: true }, { revision, signal });
  } catch (error) {
    if (!(error instanceof RpcError && error.code === "out-of-range" && revision < evidence.compactedAtMost))
      throw error;
  }
  return { revision: undefined };
}

async function getWithOptions({ actor, area, key, signal }: Request): Promise<Answer> {
  const { random, stage } = actor;
  const recent = () => Math.max(1, stage.evidence.revision - random.integer({ from: 0, to: 15 }));
  const filter = random.pick(["minModRevision", "maxModRevision", "minCreateRevision", "maxCreateRevision"] as const);
  const query = {
    ...random.pick([{ key }, { key: area, prefix: true }, { key: area, prefix: true }, { key: area, rangeEnd: key }]),
    // No two keys of a prefix have the same value, or were put in the same revision, so the order is defined.
    ...(random.chance(0.6) && { sortBy: random.pick(["key", "create", "mod", "value"] as const) }),
    ...(random.chance(0.5) && { order: random.pick(["ascend", "descend"] as const) }),
    ...(random.chance(0.5) && { limit: random.integer({ from: 1, to: 3 }) }),
    ...(random.chance(0.3) && { [filter]: recent() }),
    ...random.pick([{}, {}, {}, { keysOnly: true }, { countOnly: true }]),
  };
  await (random.chance(0.75) ? recordedGet(actor, query, { signal }) : recordedGetKey(actor, query, { signal }));
  return { revision: undefined };
}

/** Reads the keys one by one in a transaction. All values must come from the same revision. */
async function readInTransaction({ actor, client, area, signal }: Request): Promise<Answer> {
  const { evidence } = actor.stage;
  const notBefore = evidence.known;
  const read = async (tx: Transaction) => {
    const found = [];
    for (const key of keysOfArea(area)) {
      const value = await tx.getText(key);
      if (value !== undefined) found.push({ key, value });
      await think(actor, 1);
    }
    return found;
  };
  const kvs = await client.transaction(read, { signal });
  evidence.readings.push({
    reader: actor.name,
    query: { key: area, prefix: true },
    revision: undefined,
    notBefore,
    kvs,
  });
  return { revision: undefined };
}

async function put({ actor, client, key, mark, signal, does }: Request): Promise<Answer> {
  does({ kind: "read", key }, { kind: "write", key, value: mark });
  const { header, prevKv } = await client.put(key, mark, { prevKv: true, signal });
  noteKeys(actor.stage, { reader: actor.name, query: { key }, revision: header.revision - 1 }, [prevKv]);
  return { revision: header.revision, output: [prevKv?.text ?? null] };
}

/**
 * Puts a key that must survive for its TTL, even if the outcome is unknown. Late in a run this makes a plain put
 * instead, because waiting for the expiry would prolong the run.
 */
async function putWithTtl(request: Request): Promise<Answer> {
  const { actor, client, mark, signal, does, expected } = request;
  const { run, plan, evidence } = actor.stage;
  const ttlSeconds = drawKeyTtl(actor);
  if (run.nowMs + ttlSeconds * 1000 > plan.faultsMs) return put(request);
  const key = `${LEASED_PREFIX}expiring/${mark}`;
  const write = { method: "put", key, value: mark, ttlSeconds, keepsDeadline: false };
  evidence.expiringWrites.push({ ...write, invokedAt: run.nowMs, outcome: undefined });
  if (!plan.isCalm) expected.push("lease not found");
  does({ kind: "write", key, value: mark });
  const { header } = await client.put(key, mark, { ttlSeconds, signal });
  return { revision: header.revision };
}

async function sendInvalid(request: Request): Promise<Answer> {
  const { stage, random } = request.actor;
  const [refusal, send] = random.pick(INVALID_REQUESTS);
  request.expected.push(refusal);
  await send(request);
  stage.predict(`the result of the invalid request ${request.mark}`, "success", refusal);
  return { revision: undefined };
}

/**
 * Runs a transaction with random conditions. Both branches read the compared keys and then put the call's unique value,
 * so the read shows whether the conditions should have held.
 */
async function compareAndPut({ actor, client, area, key, mark, signal, does }: Request): Promise<Answer> {
  const { stage, name: reader, random } = actor;
  const drawn = Array.from({ length: random.pick([1, 1, 2]) }, () => drawComparison(actor, area));
  const branch = [op.get(area, { prefix: true }), op.put(key, mark)];
  does({ kind: "write", key, value: mark });
  const { header, succeeded, responses } = await client
    .txn({ when: drawn.map(({ comparison }) => comparison), do: branch, otherwise: branch })
    .commit({ signal });
  const [read] = responses;
  if (read?.type !== "get") throw new Error(`the responses of transaction ${mark} do not match its operations`);
  noteRange(stage, { reader, query: { key: area, prefix: true }, revision: header.revision - 1 }, read);
  const allHold = drawn.every(({ holds }) => holds(read.kvs));
  stage.predict(`the comparisons of ${mark}`, succeeded, allHold);
  return { revision: header.revision };
}

/** Compares with the key's latest value in the recorded history. If the comparison fails, the call counts as a read. */
async function compareAndSwap({ actor, client, key, mark, signal, does }: Request): Promise<Answer> {
  const last = actor.stage.evidence.log.findLast((event) => event.key === key);
  const from = last?.type === "put" ? last.value : null;
  does({ kind: "cas", key, from, to: mark });
  const { header, succeeded, responses } = await client
    .txn()
    .when(from === null ? compare.version(key, "=", 0) : compare.value(key, "=", from))
    .do(op.put(key, mark))
    .otherwise(op.get(key))
    .commit({ signal });
  const [response] = responses;
  const isEqual = response?.type !== "get" || (response.kvs[0]?.text ?? null) === from;
  actor.stage.predict(`the comparison of ${mark}`, [succeeded, response?.type], [isEqual, isEqual ? "put" : "get"]);
  if (response?.type !== "get") return { revision: header.revision };
  noteRange(actor.stage, { reader: actor.name, query: { key }, revision: header.revision }, response);
  does({ kind: "read", key });
  return { revision: header.revision, output: [response.kvs[0]?.text ?? null] };
}

/** Deletes one key and writes another in one revision. */
async function move({ actor, client, key, other, mark, signal, does }: Request): Promise<Answer> {
  does({ kind: "write", key: other, value: null }, { kind: "write", key, value: mark });
  const nested = op.txn({ do: [op.put(key, mark), op.get(key)] });
  const { header, responses } = await client
    .txn()
    .do(op.delete(other, { prevKv: true }), nested)
    .commit({ signal });
  const { revision } = header;
  const [deletion, inner] = responses;
  const read = inner?.type === "txn" ? inner.responses[1] : undefined;
  if (deletion?.type !== "delete" || read?.type !== "get")
    throw new Error(`the responses of transaction ${mark} do not match its operations`);
  const { stage, name: reader } = actor;
  noteKeys(stage, { reader, query: { key: other }, revision: revision - 1, count: deletion.deleted }, deletion.prevKvs);
  noteRange(stage, { reader, query: { key }, revision }, read);
  return { revision };
}

async function update({ actor, client, key, mark, signal, does }: Request): Promise<Answer> {
  let attempts = 0;
  const written = await client.update(
    key,
    async (kv) => {
      does({ kind: "cas", key, from: kv?.text ?? null, to: mark });
      await think(actor, ++attempts);
      return mark;
    },
    { signal },
  );
  noteKeys(actor.stage, { reader: actor.name, query: { key }, revision: written?.modRevision }, [written]);
  return { revision: written?.modRevision };
}

/** Reads two keys and mostly writes only one, which allows write skew unless the commit checks both. */
async function transaction({ actor, client, key, other, mark, signal, does }: Request): Promise<Answer> {
  let attempts = 0;
  await client.transaction(
    async (tx) => {
      const before = (await tx.getText(other)) ?? null;
      await think(actor, ++attempts);
      const from = (await tx.getText(key)) ?? null;
      const deletes = actor.random.chance(0.25);
      if (deletes) tx.delete(other);
      const kept = deletes ? null : before;
      actor.stage.predict("a transaction's second read", (await tx.getText(other)) ?? null, kept);
      does({ kind: "cas", key: other, from: before, to: kept }, { kind: "cas", key, from, to: mark });
      tx.put(key, mark);
      actor.stage.predict("a transaction's own write", await tx.getText(key), mark);
    },
    { signal },
  );
  return { revision: undefined };
}

/** Leaves time for a conflict between a read and the commit. */
async function think({ stage, random }: Actor, attempt: number): Promise<void> {
  if (attempt > 1) stage.counts["conflicts retried by update or transaction"]++;
  else await stage.run.sleep(random.integer({ from: 0, to: 150 }));
}
