// The key-value workload: calls randomly chosen client methods one after another, and records each outcome.
import { type Client, compare, IndeterminateError, op, RpcError, type Transaction } from "../../../client/index.ts";
import type { TransactionOutput, TransactionStep } from "../../checker/index.ts";
import type { RecordedCall } from "../evidence.ts";
import type { ExpectedError } from "../stage.ts";
import { KEY_PREFIXES, type KeyPrefix, keysWithPrefix, LEASED_PREFIX, whenPermitted } from "../users.ts";
import { type Actor, userPrefix } from "./actor.ts";
import { noteKeys, noteRange, recordedGet, recordedGetKey } from "./answers.ts";
import { randomComparison } from "./comparisons.ts";
import { randomKeyTtl } from "./expiring-keys.ts";
import { INVALID_REQUESTS } from "./invalid-requests.ts";

/** The arguments of a call. */
interface Request {
  readonly actor: Actor;
  readonly client: Client;
  readonly keyPrefix: KeyPrefix;
  /** Two different keys under the prefix. */
  readonly key: string;
  readonly other: string;
  readonly uniqueValue: string;
  readonly signal: AbortSignal | undefined;
  /**
   * Records the call's reads and writes for the linearizability check. Call it before sending a write, because the
   * write may be applied without ever returning.
   */
  readonly setSteps: (...steps: readonly TransactionStep[]) => void;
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
  "get of the past": { type: "read", usesOwnPrefix: true, send: getAtOldRevision },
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
const WEIGHTED_METHODS = Object.entries(METHODS).flatMap((entry) =>
  entry[0] === "get" ? [entry, entry, entry] : [entry],
);

/** Makes one call of a random method. */
export function callOnce(actor: Actor): Promise<void> {
  // The recovery phase waits until each app has completed a write.
  if (actor.stage.phase !== "faults" && actor.random.chance(0.5)) return putOnce(actor);
  return makeCall(actor, ...actor.random.pick(WEIGHTED_METHODS));
}

export function putOnce(actor: Actor): Promise<void> {
  return makeCall(actor, "put", { type: "write", usesOwnPrefix: true, send: put });
}

async function makeCall(actor: Actor, name: string, { type, usesOwnPrefix = false, send }: Method): Promise<void> {
  const { stage, app, client, random } = actor;
  const { run, evidence } = stage;
  const keyPrefix = usesOwnPrefix || random.chance(0.5) ? userPrefix(actor) : random.pick(KEY_PREFIXES);
  const [key = "", other = ""] = random.shuffle(keysWithPrefix(keyPrefix));
  const operation = evidence.calls.size + 1;
  const uniqueValue = `v${operation}`;
  const access = { keyPrefix, type };
  const call: RecordedCall = {
    app: app.name,
    user: app.user,
    name,
    access,
    uniqueValue,
    invokedAt: run.nowMs,
    steps: [],
    outcome: undefined,
  };
  evidence.calls.set(uniqueValue, call);
  const traceFields = { operation, client: app.name };
  run.emit((at) => ({
    type: "client-invoke",
    at,
    ...traceFields,
    name,
    ...(type === "write" ? { key, value: uniqueValue } : { key: keyPrefix }),
  }));
  const signal = randomSignal(actor);
  const expected: ExpectedError[] = ["permission-denied"];
  const setSteps: Request["setSteps"] = (...steps) => {
    call.steps = steps;
  };
  try {
    const { revision, output = [] } = await send({
      actor,
      client,
      keyPrefix,
      key,
      other,
      uniqueValue,
      signal,
      setSteps,
      expected,
    });
    call.outcome = { type: "answered", at: run.nowMs, revision, output };
    if (type === "write") evidence.acknowledgedRevision = Math.max(evidence.acknowledgedRevision, revision ?? 0);
    run.emit((at) => ({ type: "client-return", at, ...traceFields, outcome: "ok" }));
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    if (signal?.aborted === true || client.connection.ended.aborted) expected.push("cancelled");
    stage.noteError(error, ...expected);
    const { code, message } = error;
    if (!(error instanceof IndeterminateError)) call.outcome = { type: "refused", at: run.nowMs, code, message };
    run.emit((at) => ({
      type: "client-return",
      at,
      ...traceFields,
      outcome: call.outcome ? "fail" : "unknown",
      detail: message,
    }));
  }
  countOutcome(actor, call);
}

/** Returns a timeout signal if the app cancels its calls. Some signals fire within a round trip or two. */
function randomSignal({ stage, app, random }: Actor): AbortSignal | undefined {
  if (app.cancelAfterMs === undefined) return undefined;
  const isEarly = stage.phase === "faults" && random.chance(0.4);
  return AbortSignal.timeout(isEarly ? random.integer({ from: 0, to: 10 }) : app.cancelAfterMs);
}

function countOutcome({ stage, name }: Actor, { user, access, invokedAt, outcome }: RecordedCall): void {
  const { counts, plan } = stage;
  if (outcome === undefined) {
    counts["writes of unknown outcome"]++;
  } else if (outcome.type === "refused") {
    counts[outcome.code === "permission-denied" ? "calls denied" : "calls refused or unanswered, and not applied"]++;
  } else {
    counts["calls answered"]++;
    if (plan.hasAuth && whenPermitted(user, access) === "on loan") counts["calls served on a lent role"]++;
    if (access.type === "write") stage.noteSuccess(name, invokedAt);
  }
}

async function get({ actor, keyPrefix, signal, setSteps }: Request): Promise<Answer> {
  const { header, kvs } = await recordedGet(actor, { key: keyPrefix, prefix: true }, { signal });
  const keys = keysWithPrefix(keyPrefix);
  setSteps(...keys.map((key) => ({ kind: "read", key }) as const));
  return { revision: header.revision, output: keys.map((key) => kvs.find((kv) => kv.keyText === key)?.text ?? null) };
}

async function getSerializable({ actor, keyPrefix, signal }: Request): Promise<Answer> {
  await recordedGet(actor, { key: keyPrefix, prefix: true }, { serializable: true, signal });
  return { revision: undefined };
}

async function getAtOldRevision({ actor, keyPrefix, signal }: Request): Promise<Answer> {
  const { evidence } = actor.stage;
  const revision = Math.max(1, evidence.revision - actor.random.integer({ from: 0, to: 20 }));
  try {
    await recordedGet(actor, { key: keyPrefix, prefix: true }, { revision, signal });
  } catch (error) {
    if (!(error instanceof RpcError && error.code === "out-of-range" && revision < evidence.compactedAtMost))
      throw error;
  }
  return { revision: undefined };
}

async function getWithOptions({ actor, keyPrefix, key, signal }: Request): Promise<Answer> {
  const { random, stage } = actor;
  const recent = () => Math.max(1, stage.evidence.revision - random.integer({ from: 0, to: 15 }));
  const filter = random.pick(["minModRevision", "maxModRevision", "minCreateRevision", "maxCreateRevision"] as const);
  const query = {
    ...random.pick([
      { key },
      { key: keyPrefix, prefix: true },
      { key: keyPrefix, prefix: true },
      { key: keyPrefix, rangeEnd: key },
    ]),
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
async function readInTransaction({ actor, client, keyPrefix, signal }: Request): Promise<Answer> {
  const { evidence } = actor.stage;
  const notBefore = evidence.latestKnownRevision;
  const read = async (tx: Transaction) => {
    const found = [];
    for (const key of keysWithPrefix(keyPrefix)) {
      const value = await tx.getText(key);
      if (value !== undefined) found.push({ key, value });
      await waitForConflict(actor, 1);
    }
    return found;
  };
  const kvs = await client.transaction(read, { signal });
  evidence.readings.push({
    reader: actor.name,
    query: { key: keyPrefix, prefix: true },
    revision: undefined,
    notBefore,
    kvs,
  });
  return { revision: undefined };
}

async function put({ actor, client, key, uniqueValue, signal, setSteps }: Request): Promise<Answer> {
  setSteps({ kind: "read", key }, { kind: "write", key, value: uniqueValue });
  const { header, prevKv } = await client.put(key, uniqueValue, { prevKv: true, signal });
  noteKeys(actor.stage, { reader: actor.name, query: { key }, revision: header.revision - 1 }, [prevKv]);
  return { revision: header.revision, output: [prevKv?.text ?? null] };
}

/**
 * Puts a key that must survive for its TTL, even if the outcome is unknown. Late in a run this makes a plain put
 * instead, because waiting for the expiry would prolong the run.
 */
async function putWithTtl(request: Request): Promise<Answer> {
  const { actor, client, uniqueValue, signal, setSteps, expected } = request;
  const { run, plan, evidence } = actor.stage;
  const ttlSeconds = randomKeyTtl(actor);
  if (run.nowMs + ttlSeconds * 1000 > plan.faultsMs) return put(request);
  const key = `${LEASED_PREFIX}expiring/${uniqueValue}`;
  const write = { method: "put", key, value: uniqueValue, ttlSeconds, keepsDeadline: false };
  evidence.expiringWrites.push({ ...write, invokedAt: run.nowMs, outcome: undefined });
  if (!plan.isFaultFree) expected.push("lease not found");
  setSteps({ kind: "write", key, value: uniqueValue });
  const { header } = await client.put(key, uniqueValue, { ttlSeconds, signal });
  return { revision: header.revision };
}

async function sendInvalid(request: Request): Promise<Answer> {
  const { stage, random } = request.actor;
  const [refusal, send] = random.pick(INVALID_REQUESTS);
  request.expected.push(refusal);
  await send(request);
  stage.expectEqual(`the result of the invalid request ${request.uniqueValue}`, "success", refusal);
  return { revision: undefined };
}

/**
 * Runs a transaction with random conditions. Both branches read the compared keys and then put the call's unique value,
 * so the read shows whether the conditions should have held.
 */
async function compareAndPut({
  actor,
  client,
  keyPrefix,
  key,
  uniqueValue,
  signal,
  setSteps,
}: Request): Promise<Answer> {
  const { stage, name: reader, random } = actor;
  const conditions = Array.from({ length: random.pick([1, 1, 2]) }, () => randomComparison(actor, keyPrefix));
  const branch = [op.get(keyPrefix, { prefix: true }), op.put(key, uniqueValue)];
  setSteps({ kind: "write", key, value: uniqueValue });
  const { header, succeeded, responses } = await client
    .txn({ when: conditions.map(({ comparison }) => comparison), do: branch, otherwise: branch })
    .commit({ signal });
  const [read] = responses;
  if (read?.type !== "get") throw new Error(`the responses of transaction ${uniqueValue} do not match its operations`);
  noteRange(stage, { reader, query: { key: keyPrefix, prefix: true }, revision: header.revision - 1 }, read);
  const allHold = conditions.every(({ holds }) => holds(read.kvs));
  stage.expectEqual(`the comparisons of ${uniqueValue}`, succeeded, allHold);
  return { revision: header.revision };
}

/** Compares with the key's latest value in the recorded history. If the comparison fails, the call counts as a read. */
async function compareAndSwap({ actor, client, key, uniqueValue, signal, setSteps }: Request): Promise<Answer> {
  const last = actor.stage.evidence.log.findLast((event) => event.key === key);
  const from = last?.type === "put" ? last.value : null;
  setSteps({ kind: "cas", key, from, to: uniqueValue });
  const { header, succeeded, responses } = await client
    .txn()
    .when(from === null ? compare.version(key, "=", 0) : compare.value(key, "=", from))
    .do(op.put(key, uniqueValue))
    .otherwise(op.get(key))
    .commit({ signal });
  const [response] = responses;
  const isEqual = response?.type !== "get" || (response.kvs[0]?.text ?? null) === from;
  actor.stage.expectEqual(
    `the comparison of ${uniqueValue}`,
    [succeeded, response?.type],
    [isEqual, isEqual ? "put" : "get"],
  );
  if (response?.type !== "get") return { revision: header.revision };
  noteRange(actor.stage, { reader: actor.name, query: { key }, revision: header.revision }, response);
  setSteps({ kind: "read", key });
  return { revision: header.revision, output: [response.kvs[0]?.text ?? null] };
}

/** Deletes one key and writes another in one revision. */
async function move({ actor, client, key, other, uniqueValue, signal, setSteps }: Request): Promise<Answer> {
  setSteps({ kind: "write", key: other, value: null }, { kind: "write", key, value: uniqueValue });
  const nested = op.txn({ do: [op.put(key, uniqueValue), op.get(key)] });
  const { header, responses } = await client
    .txn()
    .do(op.delete(other, { prevKv: true }), nested)
    .commit({ signal });
  const { revision } = header;
  const [deletion, inner] = responses;
  const read = inner?.type === "txn" ? inner.responses[1] : undefined;
  if (deletion?.type !== "delete" || read?.type !== "get")
    throw new Error(`the responses of transaction ${uniqueValue} do not match its operations`);
  const { stage, name: reader } = actor;
  noteKeys(stage, { reader, query: { key: other }, revision: revision - 1, count: deletion.deleted }, deletion.prevKvs);
  noteRange(stage, { reader, query: { key }, revision }, read);
  return { revision };
}

async function update({ actor, client, key, uniqueValue, signal, setSteps }: Request): Promise<Answer> {
  let attempts = 0;
  const written = await client.update(
    key,
    async (kv) => {
      setSteps({ kind: "cas", key, from: kv?.text ?? null, to: uniqueValue });
      await waitForConflict(actor, ++attempts);
      return uniqueValue;
    },
    { signal },
  );
  noteKeys(actor.stage, { reader: actor.name, query: { key }, revision: written?.modRevision }, [written]);
  return { revision: written?.modRevision };
}

/** Reads two keys and mostly writes only one, which allows write skew unless the commit checks both. */
async function transaction({ actor, client, key, other, uniqueValue, signal, setSteps }: Request): Promise<Answer> {
  let attempts = 0;
  await client.transaction(
    async (tx) => {
      const before = (await tx.getText(other)) ?? null;
      await waitForConflict(actor, ++attempts);
      const from = (await tx.getText(key)) ?? null;
      const deletes = actor.random.chance(0.25);
      if (deletes) tx.delete(other);
      const after = deletes ? null : before;
      actor.stage.expectEqual("a transaction's second read", (await tx.getText(other)) ?? null, after);
      setSteps({ kind: "cas", key: other, from: before, to: after }, { kind: "cas", key, from, to: uniqueValue });
      tx.put(key, uniqueValue);
      actor.stage.expectEqual("a transaction's own write", await tx.getText(key), uniqueValue);
    },
    { signal },
  );
  return { revision: undefined };
}

/** Leaves time for a conflict between a read and the commit. */
async function waitForConflict({ stage, random }: Actor, attempt: number): Promise<void> {
  if (attempt > 1) stage.counts["conflicts retried by update or transaction"]++;
  else await stage.run.sleep(random.integer({ from: 0, to: 150 }));
}
