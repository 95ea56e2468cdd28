// The key TTL workload. Every method that can set, keep or remove a TTL writes to the same few keys, with random TTLs.
// Any state that a call leaves in the client or in the key's lease is thus exposed to calls with different options.
//
// The values are numbers, so that increments work on them. Write n stores n million, or adds n or -n.
import { IndeterminateError, RpcError } from "../../../client/index.ts";
import type { ExpiringAnswer, ExpiringWrite } from "../evidence.ts";
import { DELETION_SUFFIX, LEASED_PREFIX } from "../users.ts";
import { type Actor, runConcurrently, stagger } from "./actor.ts";
import { recordedGetKey } from "./answers.ts";

/** None may exceed RANDOM_TTL_SECONDS_MAX, which limits how long the final phase waits for keys to expire. */
const TTL_SECONDS = [0.4, 1, 1, 1.2, 2, 2, 3];
const READ_EVERY_MS = 300;
/** The maximum time for which an app polls a key while waiting for it to expire. */
const POLLING_MS_MAX = 4000;

interface Arguments {
  readonly key: string;
  readonly ttlSeconds: number | undefined;
  /** A number that is unique to this write. */
  readonly number: number;
}

/** A write's effect, and the call that makes it. */
interface Call extends Pick<ExpiringWrite, "value" | "delta" | "keepsDeadline"> {
  readonly send: () => Promise<Omit<ExpiringAnswer, "at">>;
}

const METHODS = { put, update, increment, transaction };
const WEIGHTED_METHODS = [
  "put",
  "put",
  "update",
  "update",
  "increment",
  "increment",
  "increment",
  "transaction",
] as const;

/** Returns a random TTL in seconds. Members round it up to a whole number. */
export function randomKeyTtl({ random }: Actor): number {
  return random.pick(TTL_SECONDS);
}

export async function writeExpiringOnce(actor: Actor): Promise<void> {
  const { stage, app, random } = actor;
  // One key is a prefix of the next. The last key is rarely written, so it survives until its deadline.
  const appKey = `${LEASED_PREFIX}ttl/${app.name}`;
  const keys = [`${LEASED_PREFIX}ttl/shared`, appKey, `${appKey}+`, `${appKey}/${Math.floor(stage.run.nowMs / 700)}`];
  if (stage.phase !== "faults") return;
  const key = random.pick(keys);
  if (random.chance(0.1)) return await stage.tryCall(remove(actor, key));
  await runConcurrently(actor, { from: 1, to: 3 }, async () => {
    await stagger(actor);
    await write(actor, key);
  });
  if (random.chance(0.5)) stage.start(`${actor.name}, reading`, () => readUntilGone(actor, key));
}

async function write(actor: Actor, key: string): Promise<void> {
  const { stage, random } = actor;
  const { run, evidence, counts } = stage;
  const method = random.pick(WEIGHTED_METHODS);
  const ttlSeconds = random.chance(0.75) ? randomKeyTtl(actor) : undefined;
  const { send, ...effect } = METHODS[method](actor, { key, ttlSeconds, number: evidence.expiringWrites.length + 1 });
  const recorded: ExpiringWrite = { method, key, ttlSeconds, ...effect, invokedAt: run.nowMs, outcome: undefined };
  evidence.expiringWrites.push(recorded);
  try {
    recorded.outcome = { ...(await send()), at: run.nowMs };
    counts["writes of keys that expire"]++;
  } catch (error) {
    stage.noteError(error);
    if (error instanceof RpcError && !(error instanceof IndeterminateError)) recorded.outcome = "refused";
  }
}

function put({ stage, client, random }: Actor, { key, ttlSeconds, number }: Arguments): Call {
  const value = millions(number);
  const send = async () => {
    const { prevKv } = await client.put(key, value, { ttlSeconds, prevKv: random.chance(0.4) });
    // The put detached the key from its previous lease, so revoking that lease must not delete the key.
    if (prevKv?.lease) await stage.tryCall(client.revokeLease(prevKv.lease), "lease not found");
    return {};
  };
  return { value, keepsDeadline: false, send };
}

function update({ client }: Actor, { key, ttlSeconds, number }: Arguments): Call {
  const value = millions(number);
  const send = async () => {
    const kv = await client.update(key, () => value, { ttlSeconds });
    return { value: String(kv?.text), lease: kv?.lease };
  };
  return { value, keepsDeadline: ttlSeconds === undefined, send };
}

function increment({ stage, client, random }: Actor, { key, ttlSeconds, number }: Arguments): Call {
  const by = number * random.pick([1, -1]);
  const send = async () => {
    if (random.chance(0.5)) return { value: String(await client.increment(key, { by, ttlSeconds })) };
    const { value, expiresAt } = await client.increment(key, { by, ttlSeconds, withExpiry: true });
    const leftMs = expiresAt === undefined ? Number.POSITIVE_INFINITY : Number(expiresAt) - Date.now();
    return { value: String(value), expiresAt: stage.run.nowMs + leftMs };
  };
  return { delta: by, keepsDeadline: true, send };
}

function transaction({ client, random }: Actor, { key, ttlSeconds, number }: Arguments): Call {
  const value = millions(number);
  const send = () =>
    client.transaction(async (tx) => {
      if (random.chance(0.5)) await tx.get(key);
      // Only the transaction's last write to a key takes effect, including its TTL.
      if (random.chance(0.3)) tx.put(key, "overwritten", { ttlSeconds: random.pick(TTL_SECONDS) });
      tx.put(key, value, { ttlSeconds });
      return {};
    });
  return { value, keepsDeadline: false, send };
}

function remove({ client }: Actor, key: string): Promise<void> {
  return client.transaction((tx) => {
    tx.delete(key);
    tx.put(key + DELETION_SUFFIX, "");
  });
}

/** Polls a key until it expires, but only in runs where late expiry is a violation. An app crash may interrupt this. */
async function readUntilGone(actor: Actor, key: string): Promise<void> {
  const { stage } = actor;
  const { run, evidence, plan } = stage;
  if (!plan.isFaultFree && !plan.hasOnlyRestarts) return;
  for (const endsAt = run.nowMs + POLLING_MS_MAX; run.nowMs < endsAt; await run.sleep(READ_EVERY_MS)) {
    const invokedAt = run.nowMs;
    const found = await stage.tryCall(recordedGetKey(actor, { key }).then((kv) => ({ kv })));
    if (found === undefined) continue;
    if (!found.kv?.lease) return;
    evidence.sightings.push({ key, modRevision: found.kv.modRevision, invokedAt });
  }
}

function millions(number: number): string {
  return String(number * 1_000_000);
}
