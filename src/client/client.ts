// The Client class: the methods that programs call.
import { KV, Lease } from "../protocol/etcd/proto/index.ts";
import { AuthCalls } from "./auth.ts";
import { ClusterCalls } from "./cluster.ts";
import { type Cancellable, Connection, type ConnectionOptions } from "./connection/connection.ts";
import { deleteRange, put, range } from "./kv/index.ts";
import { type Bytes, type Header, type KeyValue, toHeader } from "./kv/key-value.ts";
import {
  type DeleteOptions,
  type GetOptions,
  type PutOptions,
  toDeleteRequest,
  toPutRequest,
  toRangeRequest,
} from "./kv/options.ts";
import type { DeleteResult, GetResult, PutResult } from "./kv/results.ts";
import { Txn } from "./kv/txn.ts";
import { KeptLease, type LeaseTime, requestLease } from "./lease.ts";
import { MaintenanceCalls } from "./maintenance.ts";
import { requireNode } from "./node-version.ts";
import { KeyedMutex } from "./recipes/conflict.ts";
import type { Duty } from "./recipes/duty.ts";
import { elect } from "./recipes/elect.ts";
import { Leadership, observeLeader } from "./recipes/election.ts";
import { type Live, LiveMap, type LiveOptions } from "./recipes/live.ts";
import { Lock, type LockHolder, type LockOptions, lockHolder } from "./recipes/lock.ts";
import { type OnceOptions, type OnceResult, once } from "./recipes/once.ts";
import { type Transaction, transaction } from "./recipes/transaction.ts";
import { type Change, update } from "./recipes/update.ts";
import { firstInQueue } from "./recipes/wait-queue.ts";
import { type HistoryOptions, history } from "./watch/history.ts";
import { type WatchedChange, Watcher, type WatchOptions } from "./watch/watch.ts";

const LOCK_TTL_SECONDS = 60;

/**
 * A client of a Keelson or etcd cluster: `await using client = new Client({ endpoints: ["127.0.0.1:2379"] })`.
 *
 * Calls reject with RpcError, which has a code and etcd's text. Reads are retried at other members. A write that may have been applied is
 * never sent again: it rejects with IndeterminateError.
 */
export class Client implements AsyncDisposable {
  /** For calls that have no method here, with etcd's own messages. */
  readonly connection: Connection;
  readonly cluster: ClusterCalls;
  readonly auth: AuthCalls;
  readonly maintenance: MaintenanceCalls;
  readonly #updates = new KeyedMutex();

  /** Connects with the first call. Throws EndpointError, TlsOptionsError, and an Error if Node.js is too old. */
  constructor(options: ConnectionOptions) {
    requireNode(process.versions.node);
    this.connection = new Connection(options);
    this.cluster = new ClusterCalls(this.connection);
    this.auth = new AuthCalls(this.connection);
    this.maintenance = new MaintenanceCalls(this.connection);
  }

  /** Ends all calls, watches and renewals. Leases and locks that are still held expire after their TTL. */
  close(): void {
    this.connection.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  async put(key: Bytes, value: Bytes, options: PutOptions & Cancellable = {}): Promise<PutResult> {
    return await put(this.connection, toPutRequest(key, value, options), { signal: options.signal });
  }

  /** Reads the key, or the keys that the options select. */
  async get(key: Bytes, options: GetOptions & Cancellable = {}): Promise<GetResult> {
    return await range(this.connection, toRangeRequest(key, options), { signal: options.signal });
  }

  /** Reads one key. Undefined if it doesn't exist. */
  async getKey(key: Bytes, options: Cancellable = {}): Promise<KeyValue | undefined> {
    return (await this.get(key, options)).kvs[0];
  }

  async delete(key: Bytes, options: DeleteOptions & Cancellable = {}): Promise<DeleteResult> {
    return await deleteRange(this.connection, toDeleteRequest(key, options), { signal: options.signal });
  }

  /**
   * Computes a key's new value from its current one: `client.update("n", (kv) => String(Number(kv?.text ?? 0) + 1))`. Runs `change` again
   * if the key changed concurrently. If `change` returns undefined, nothing is written. The key keeps its lease. Resolves with its
   * resulting state.
   */
  async update(key: Bytes, change: Change, { signal }: Cancellable = {}): Promise<KeyValue | undefined> {
    return await update(this, { key, change, mutex: this.#updates, signal });
  }

  /**
   * Reads and writes several keys atomically: `client.transaction(async (tx) => tx.put("b", (await tx.get("a")) ?? ""))`. Runs the function
   * again if a key that it read changes before the commit.
   */
  async transaction<T>(action: (tx: Transaction) => Promise<T> | T, options: Cancellable = {}): Promise<T> {
    return await transaction(this, action, options);
  }

  txn(): Txn {
    return new Txn(this.connection);
  }

  /** Discards the history before `revision`. With `physical`, resolves when it is removed from the member's disk. */
  async compact(
    revision: number,
    { physical = false, signal }: { readonly physical?: boolean | undefined } & Cancellable = {},
  ): Promise<Header> {
    const request = { revision: BigInt(revision), physical };
    return toHeader((await this.connection.unary(KV.method.compact, request, { kind: "write", signal })).header);
  }

  /** The changes of a key or a range, oldest first, from the last compaction until now. */
  history(key: Bytes, options: HistoryOptions = {}): AsyncGenerator<WatchedChange, void, undefined> {
    return history(this.connection, key, options);
  }

  watch(key: Bytes, options: WatchOptions = {}): Watcher {
    return new Watcher(this.connection, key, options);
  }

  /** Grants a lease, and renews it until it is revoked, closed or lost. */
  async lease(
    ttlSeconds: number,
    { id, signal }: { readonly id?: bigint | undefined } & Cancellable = {},
  ): Promise<KeptLease> {
    return KeptLease.grant(this.connection, { ttlSeconds, id, signal });
  }

  /** Grants a lease that isn't renewed. The granted TTL may be longer than the requested one. */
  async grantLease(
    ttlSeconds: number,
    { id, signal }: { readonly id?: bigint | undefined } & Cancellable = {},
  ): Promise<{ readonly id: bigint; readonly ttlSeconds: number }> {
    const granted = await requestLease(this.connection, { ttlSeconds, id, signal });
    return { id: granted.id, ttlSeconds: granted.ttlSeconds };
  }

  /** Ends a lease and deletes its keys. */
  async revokeLease(id: bigint, { signal }: Cancellable = {}): Promise<Header> {
    const { header } = await this.connection.unary(Lease.method.leaseRevoke, { ID: id }, { kind: "write", signal });
    return toHeader(header);
  }

  async leaseTime(
    id: bigint,
    { keys = false, signal }: { readonly keys?: boolean | undefined } & Cancellable = {},
  ): Promise<LeaseTime> {
    const time = await this.connection.unary(Lease.method.leaseTimeToLive, { ID: id, keys }, { kind: "read", signal });
    return { ttlSeconds: Number(time.TTL), grantedTtlSeconds: Number(time.grantedTTL), keys: time.keys };
  }

  async leases({ signal }: Cancellable = {}): Promise<readonly bigint[]> {
    const { leases } = await this.connection.unary(Lease.method.leaseLeases, {}, { kind: "read", signal });
    return leases.map(({ ID }) => ID);
  }

  /** Waits for the lock `name`. `await using lock = await client.lock("name")` releases it at the end of the block. */
  async lock(name: Bytes, { ttlSeconds = LOCK_TTL_SECONDS, signal }: LockOptions = {}): Promise<Lock> {
    return Lock.acquire(this.connection, { name, lease: await this.#session(ttlSeconds, signal), signal });
  }

  /** Takes the lock `name` if it is free. Otherwise resolves with undefined, without waiting; `lockHolder` names the holder. */
  async tryLock(name: Bytes, { ttlSeconds = LOCK_TTL_SECONDS, signal }: LockOptions = {}): Promise<Lock | undefined> {
    if ((await this.lockHolder(name, { signal })) !== undefined) return undefined; // saves granting a lease
    return await Lock.tryAcquire(this.connection, { name, lease: await this.#session(ttlSeconds, signal), signal });
  }

  /** The holder of the lock `name`. Undefined if it is free. */
  async lockHolder(name: Bytes, options: Cancellable = {}): Promise<LockHolder | undefined> {
    return await lockHolder(this.connection, name, options);
  }

  /** Waits to become leader of the election `name`. Observers see `value`. */
  async campaign(
    name: Bytes,
    value: Bytes,
    { ttlSeconds = LOCK_TTL_SECONDS, signal }: LockOptions = {},
  ): Promise<Leadership> {
    const lease = await this.#session(ttlSeconds, signal);
    return Leadership.campaign(this.connection, { name, value, lease, signal });
  }

  /** The key and value of the leader of the election `name`. Undefined if there is none. */
  async leader(name: Bytes, options: Cancellable = {}): Promise<KeyValue | undefined> {
    return (await firstInQueue(this.connection, name, options)).kv;
  }

  /** Yields the leader of the election `name`, now and after every change. */
  observe(name: Bytes, { signal }: { readonly signal: AbortSignal }): AsyncGenerator<KeyValue, void, undefined> {
    return observeLeader(this.connection, { name, signal });
  }

  /**
   * Runs `job` unless a caller with the same key has: `client.once("report/2030-01-01", sendReport)`. Waits through outages. By default the
   * job runs at most once; with `ifInterrupted: "rerun"` it runs until one run has returned. `ttlSeconds` defaults to 15.
   */
  async once<T>(key: string, job: Duty<T>, options: OnceOptions = {}): Promise<OnceResult<T>> {
    return await once(this, key, job, options);
  }

  /**
   * Waits for the lock `name`, also through outages, runs `duty`, releases the lock, and settles as the duty did. If the duty rejects after
   * the lock was lost, waits for another turn instead. `signal` also aborts the duty; the call then rejects. `ttlSeconds` defaults to 15.
   */
  async elect<T>(name: string, duty: Duty<T>, options: LockOptions = {}): Promise<T> {
    return await elect(this, name, duty, options);
  }

  /** Reads the keys under `prefix` into a map, and keeps it up to date: `await using flags = await client.live("flags/")`. */
  async live<T = string>(prefix: string, options: LiveOptions<T> = {}): Promise<Live<T>> {
    return await LiveMap.open(this, prefix, options);
  }

  /** Grants the lease of a lock or a leadership. If the signal is aborted, rejects with its reason, as the wait that follows does. */
  async #session(ttlSeconds: number, signal: AbortSignal | undefined): Promise<KeptLease> {
    try {
      return await this.lease(ttlSeconds, signal && { signal });
    } catch (error) {
      throw signal?.aborted === true ? signal.reason : error;
    }
  }
}
