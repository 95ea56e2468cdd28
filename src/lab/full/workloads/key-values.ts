// The key-value workload: one call after another, drawn from all methods of the client, and recorded with its outcome.
import { type Client, compare, type GetResult, IndeterminateError, op, RpcError } from "../../../client/index.ts";
import type { TransactionOutput, TransactionStep } from "../../checker/index.ts";
import type { RecordedCall } from "../evidence.ts";
import { AREAS, type Area, keysOfArea, whenPermitted } from "../users.ts";
import { type Actor, homeArea } from "./actor.ts";

/** The arguments of a call. */
interface Request {
  readonly actor: Actor;
  readonly client: Client;
  readonly area: Area;
  /** Two different keys of the area. */
  readonly key: string;
  readonly other: string;
  readonly mark: string;
  readonly signal: AbortSignal | undefined;
  /** Records the call's effect. A write does so before it is sent, because it may never return. */
  readonly does: (...steps: readonly TransactionStep[]) => void;
}

interface Answer {
  readonly revision: number | undefined;
  readonly output?: TransactionOutput;
}

interface Method {
  /** A "stale read" may be answered from a member's own state, permissions included, so it is sent only where those never change. */
  readonly type: "read" | "stale read" | "write";
  readonly send: (request: Request) => Promise<Answer>;
}

const METHODS: Readonly<Record<string, Method>> = {
  get: { type: "read", send: get },
  "serializable get": { type: "stale read", send: getSerializable },
  "get of the past": { type: "stale read", send: getPast },
  put: { type: "write", send: put },
  cas: { type: "write", send: compareAndSwap },
  move: { type: "write", send: move },
  update: { type: "write", send: update },
  transaction: { type: "write", send: transaction },
};
/** Gets find stale answers, so they are drawn more often. */
const DRAWN = Object.entries(METHODS).flatMap((entry) => (entry[0] === "get" ? [entry, entry, entry] : [entry]));

/** Makes one call. */
export async function callOnce(actor: Actor): Promise<void> {
  const { stage, app, client, random } = actor;
  const { run, evidence } = stage;
  const [name, { type, send }] = random.pick(DRAWN);
  const area = type === "stale read" || random.chance(0.5) ? homeArea(actor) : random.pick(AREAS);
  const [key = "", other = ""] = random.shuffle(keysOfArea(area));
  const operation = evidence.calls.size + 1;
  const mark = `v${operation}`;
  const access = { area, type: type === "write" ? "write" : "read" } as const;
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
  const signal = app.cancelAfterMs === undefined ? undefined : AbortSignal.timeout(app.cancelAfterMs);
  const does: Request["does"] = (...steps) => {
    call.steps = steps;
  };
  try {
    const { revision, output = [] } = await send({ actor, client, area, key, other, mark, signal, does });
    call.outcome = { type: "answered", at: run.nowMs, revision, output };
    run.emit((at) => ({ type: "client-return", at, ...traced, outcome: "ok" }));
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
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

async function get(request: Request): Promise<Answer> {
  const { client, area, signal, does } = request;
  const result = await client.get(area, { prefix: true, signal });
  const values = noteReading(request, result);
  does(...keysOfArea(area).map((key) => ({ kind: "read", key }) as const));
  return { revision: result.header.revision, output: keysOfArea(area).map((key) => values.get(key) ?? null) };
}

async function getSerializable(request: Request): Promise<Answer> {
  const { client, area, signal } = request;
  noteReading(request, await client.get(area, { prefix: true, serializable: true, signal }));
  return { revision: undefined };
}

async function getPast(request: Request): Promise<Answer> {
  const { actor, client, area, signal } = request;
  const revision = Math.max(1, actor.stage.evidence.revision - actor.random.integer({ from: 0, to: 20 }));
  noteReading(request, await client.get(area, { prefix: true, revision, signal }), revision);
  return { revision: undefined };
}

function noteReading(
  { actor, area }: Request,
  { kvs, header }: GetResult,
  revision = header.revision,
): Map<string, string> {
  const values = new Map(kvs.map(({ keyText, text }) => [keyText, text]));
  actor.stage.evidence.readings.push({ reader: actor.app.name, prefix: area, revision, values });
  return values;
}

async function put({ client, key, mark, signal, does }: Request): Promise<Answer> {
  does({ kind: "read", key }, { kind: "write", key, value: mark });
  const { header, prevKv } = await client.put(key, mark, { prevKv: true, signal });
  return { revision: header.revision, output: [prevKv?.text ?? null] };
}

/** Expects the value that the witness saw last. If the comparison fails, the call is a read. */
async function compareAndSwap({ actor, client, key, mark, signal, does }: Request): Promise<Answer> {
  const last = actor.stage.evidence.log.findLast((event) => event.key === key);
  const from = last?.type === "put" ? last.value : null;
  does({ kind: "cas", key, from, to: mark });
  const { header, responses } = await client
    .txn()
    .when(from === null ? compare.version(key, "=", 0) : compare.value(key, "=", from))
    .do(op.put(key, mark))
    .otherwise(op.get(key))
    .commit({ signal });
  const [response] = responses;
  if (response?.type !== "get") return { revision: header.revision };
  does({ kind: "read", key });
  return { revision: header.revision, output: [response.kvs[0]?.text ?? null] };
}

/** Deletes one key and writes another in one revision. */
async function move({ client, key, other, mark, signal, does }: Request): Promise<Answer> {
  does({ kind: "write", key: other, value: null }, { kind: "write", key, value: mark });
  const { header } = await client.txn().do(op.delete(other), op.put(key, mark)).commit({ signal });
  return { revision: header.revision };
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
  return { revision: written?.modRevision };
}

/** Reads two keys and writes one, which allows write skew unless the commit checks both. */
async function transaction({ actor, client, key, other, mark, signal, does }: Request): Promise<Answer> {
  let attempts = 0;
  await client.transaction(
    async (tx) => {
      const unchanged = (await tx.getText(other)) ?? null;
      await think(actor, ++attempts);
      const from = (await tx.getText(key)) ?? null;
      does({ kind: "cas", key: other, from: unchanged, to: unchanged }, { kind: "cas", key, from, to: mark });
      tx.put(key, mark);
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
