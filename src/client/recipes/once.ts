// A job that runs once per key, however many processes ask for it.
//
// A process can crash between running a job and recording that, so exactly once is impossible. The caller chooses the order:
//     "skip"    create the key, run                    at most once: a crash loses the run
//     "rerun"   lock, check the key, run, create it    until finished: a crash repeats the run
//
// Problem: process 1 creates the key, and the response is lost. Processes 2 and 3 find the key, and skip the job. If 1 gave up, or took the
// key for another's, the job would run nowhere. So the key's value is a random token: 1 repeats its transaction, and recognizes the token.
import { checkOptions, checkValue, is, type OptionRules, rule } from "../arguments.ts";
import type { KeyValue } from "../kv/key-value.ts";
import { compare, op } from "../kv/txn.ts";
import { performance } from "../real-time.ts";
import { within } from "../within.ts";
import { type Duty, runDuty } from "./duty.ts";
import { elect } from "./elect.ts";
import { LOCK_OPTIONS, type LockOptions } from "./lock.ts";
import type { RecipeClient } from "./recipe-client.ts";
import { retryThroughOutages } from "./retry.ts";

export interface OnceOptions extends LockOptions {
  /** If the runner crashes or the job throws: "skip" never runs it again, "rerun" lets another caller try. Default: "skip". */
  readonly ifInterrupted?: "skip" | "rerun" | undefined;
  /** How long the key prevents another run. Infinity: until it is deleted. Default: 86,400. */
  readonly keepSeconds?: number | undefined;
}

export type OnceResult<T> = { readonly ran: true; readonly value: T } | { readonly ran: false };

const KEEP_SECONDS = 86_400;
/** etcd's longest TTL. In "rerun" mode, the cluster would refuse a longer one only after the job has run. */
const KEEP_SECONDS_MAX = 9_000_000_000;
/** Names the lock of a key. The key itself won't do: the queue of the lock "a" is the prefix "a/", where the key "a/b" would block it. */
const LOCK_SUFFIX = "#once";
/** How long a caller waits for the revocation of unused leases, which then continues in the background. */
const CLEANUP_MS = 1000;

const ONCE_OPTIONS: OptionRules<OnceOptions> = {
  ...LOCK_OPTIONS,
  ifInterrupted: is.oneOf("skip", "rerun"),
  keepSeconds: rule(
    `a positive number of seconds up to ${KEEP_SECONDS_MAX}, or Infinity`,
    (value) =>
      value === Number.POSITIVE_INFINITY ||
      (is.seconds.accepts(value) && Number(value) > 0 && Number(value) <= KEEP_SECONDS_MAX),
  ),
};

/** See `Client.once`. */
export async function once<T>(
  client: RecipeClient,
  key: string,
  job: Duty<T>,
  options: OnceOptions,
): Promise<OnceResult<T>> {
  checkValue("client.once", "the key", key, is.text);
  checkValue("client.once", "the job", job, is.callback);
  checkOptions("client.once", options, ONCE_OPTIONS);
  const { ifInterrupted, ttlSeconds, signal } = options;
  const claiming = { key, keepSeconds: Math.ceil(Number(options.keepSeconds ?? KEEP_SECONDS)), signal };
  const exists = async (): Promise<boolean> =>
    (await retryThroughOutages(client, signal, () => client.get(key, { countOnly: true, signal }))).count > 0;
  if (await exists()) return { ran: false }; // saves late callers all writes

  if (ifInterrupted !== "rerun") {
    const revision = await claim(client, claiming);
    if (revision === undefined) return { ran: false };
    const held = compare.createRevision(key, "=", revision);
    return { ran: true, value: await runDuty(job, { lost: client.connection.ended, revision, held }, signal) };
  }

  const duty: Duty<OnceResult<T>> = async (turn) => {
    if (await exists()) return { ran: false };
    turn.signal.throwIfAborted();
    const value = await job(turn);
    await claim(client, claiming); // also after a lost lock: the job has finished
    return { ran: true, value };
  };
  return await elect(client, key + LOCK_SUFFIX, duty, { ttlSeconds, signal });
}

/**
 * Creates the key, and resolves with its revision. Undefined if another caller has created it.
 *
 * Each attempt has a new lease, so that an outage doesn't use up `keepSeconds`. All leases but the key's are revoked in the end. After a
 * cancellation that also removes a key whose creation was never confirmed.
 */
async function claim(
  client: RecipeClient,
  { key, keepSeconds, signal }: { key: string; keepSeconds: number; signal: AbortSignal | undefined },
): Promise<number | undefined> {
  const token = crypto.randomUUID();
  const unused = new Set<bigint>();
  const attempt = async (): Promise<KeyValue | undefined> => {
    const lease = Number.isFinite(keepSeconds) ? (await client.grantLease(keepSeconds, { signal })).id : undefined;
    if (lease !== undefined) unused.add(lease);
    const { responses } = await client
      .txn()
      .when(compare.createRevision(key, "=", 0))
      .do(op.put(key, token, { lease }), op.get(key))
      .otherwise(op.get(key))
      .commit({ signal });
    return responses.find((response) => response.type === "get")?.kvs[0];
  };
  try {
    const kv = await retryThroughOutages(client, signal, attempt);
    if (kv?.text !== token) return undefined;
    unused.delete(kv.lease);
    return kv.createRevision;
  } finally {
    const revoked = Promise.allSettled([...unused].map((id) => client.revokeLease(id)));
    await within(revoked, { timeMs: performance.now() + CLEANUP_MS, signals: [signal] });
  }
}
