// The torture test's lock clients. Each grants a lease, adds a leased key to the lock's queue, and keeps the lease
// alive. While its key is the oldest, it writes under the lock. Finally, it either revokes the lease or abandons it to
// simulate a crash.
import { setTimeout as delay } from "node:timers/promises";
import type { Prng } from "../../src/base/index.ts";
import type { Channel } from "../support/wire/channel.ts";
import type { Integer } from "../support/wire/messages.ts";
import { callRpc } from "../support/wire/rpcs.ts";
import { Connection } from "./connection.ts";

export const LOCK_PREFIX = "lock/";
/** The key that lock holders write. Its value is the holder's queue key and create revision, joined by "@". */
export const GUARDED_KEY = "guarded";

/** A client's record of the lease on its queue key. Times are in ms. */
export interface LeaseRecord {
  readonly key: string;
  readonly ttlMs: number;
  /** When the last acknowledged renewal, or the grant, was sent. */
  renewedAt: number;
  /** Whether the client tried to revoke the lease, after which the key may be deleted at any time. */
  isRevokeRequested: boolean;
  /** When the server first reported that the lease does not exist. */
  expiredAt: number | undefined;
}

export interface LockOptions {
  readonly clients: number;
  readonly urls: readonly string[];
  readonly prngOf: (client: number) => Prng;
  readonly timeoutMs: number;
  /** The TTL to request for each lease. */
  readonly ttlSeconds: number;
}

/** Runs the lock clients and records their leases. */
export class LockLoad {
  readonly leases: LeaseRecord[] = [];
  readonly #options: LockOptions;
  readonly #running: Promise<void>[] = [];
  #stopped = false;
  #taken = 0;

  constructor(options: LockOptions) {
    this.#options = options;
  }

  start(): void {
    for (let client = 0; client < this.#options.clients; client++) this.#running.push(this.#client(client));
  }

  /** Stops the clients. Their remaining leases are left to expire. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#running);
  }

  async #client(number: number): Promise<void> {
    const prng = this.#options.prngOf(number);
    const connection = new Connection(this.#options.urls, number);
    while (!this.#stopped) {
      const channel = await connection.channel();
      if (channel === undefined) continue;
      const lease = await this.#take(channel);
      if (lease === undefined) connection.next();
      else await this.#use(connection, { ...lease, prng });
    }
    connection.close();
  }

  /** Grants a lease and adds a key to the queue. If the put fails, returns undefined and leaves the lease to expire. */
  async #take(channel: Channel): Promise<Taken | undefined> {
    const { timeoutMs, ttlSeconds } = this.#options;
    const sentAt = performance.now();
    const granted = await callRpc(channel, "LeaseGrant", { TTL: ttlSeconds }, { timeoutMs });
    if (!granted.ok || granted.response.ID === undefined) return undefined;
    const id = granted.response.ID;
    const key = `${LOCK_PREFIX}${++this.#taken}`;
    const put = await callRpc(channel, "Put", { key, value: "waits", lease: id }, { timeoutMs });
    if (!put.ok) return undefined;
    const ttlMs = 1000 * Number(granted.response.TTL ?? 0);
    const record: LeaseRecord = { key, ttlMs, renewedAt: sentAt, isRevokeRequested: false, expiredAt: undefined };
    this.leases.push(record);
    return { id, record, createRevision: Number(put.response.header?.revision ?? 0) };
  }

  async #use(connection: Connection, { id, record, createRevision, prng }: Taken & { readonly prng: Prng }) {
    const { timeoutMs } = this.#options;
    const rounds = prng.integer({ from: 1, to: 30 });
    for (let round = 0; round < rounds && !this.#stopped; round++) {
      const channel = await connection.channel();
      if (channel === undefined) continue;
      const isAnswered = await this.#renew(channel, id, record);
      if (record.expiredAt !== undefined) return;
      const isServed = isAnswered && (await writeIfOldest(channel, { key: record.key, createRevision, timeoutMs }));
      if (!isServed) connection.next();
      await delay(prng.integer({ from: 50, to: 300 }));
    }
    if (this.#stopped || prng.chance(0.4)) return;
    const channel = await connection.channel();
    record.isRevokeRequested = true;
    if (channel !== undefined) await callRpc(channel, "LeaseRevoke", { ID: id }, { timeoutMs });
  }

  /** Renews the lease, and returns whether the server responded. */
  async #renew(channel: Channel, id: Integer, record: LeaseRecord): Promise<boolean> {
    const sentAt = performance.now();
    const answer = await callRpc(channel, "LeaseKeepAlive", { ID: id }, { timeoutMs: this.#options.timeoutMs });
    if (!answer.ok) return false;
    if (Number(answer.response.TTL ?? 0) > 0) record.renewedAt = sentAt;
    else record.expiredAt = performance.now();
    return true;
  }
}

interface Taken {
  readonly id: Integer;
  readonly record: LeaseRecord;
  readonly createRevision: number;
}

/**
 * If `key` is the oldest in the queue, writes the guarded key in a transaction that checks that `key` still exists.
 * Returns false if a request failed.
 */
async function writeIfOldest(
  channel: Channel,
  {
    key,
    createRevision,
    timeoutMs,
  }: { readonly key: string; readonly createRevision: number; readonly timeoutMs: number },
): Promise<boolean> {
  const oldest = { key: LOCK_PREFIX, range_end: "lock0", sort_order: 1, sort_target: 2, limit: 1 };
  const queue = await callRpc(channel, "Range", oldest, { timeoutMs });
  if (!queue.ok) return false;
  if (queue.response.kvs?.[0]?.key !== key) return true;
  const compare = [{ key, result: 0, target: 1, create_revision: createRevision }];
  const success = [{ request_put: { key: GUARDED_KEY, value: `${key}@${createRevision}` } }];
  return (await callRpc(channel, "Txn", { compare, success }, { timeoutMs })).ok;
}
