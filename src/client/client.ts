// The Client class: the methods that programs call.
import { KV, Lease } from "../protocol/etcd/proto/index.ts";
import {
  CANCELLABLE,
  checkLeniently,
  checkOptions,
  checkValue,
  type Identified,
  idOf,
  is,
  isOn,
  signalOf,
} from "./arguments.ts";
import { AuthCalls } from "./auth.ts";
import { ClusterCalls } from "./cluster.ts";
import { type Cancellable, Connection } from "./connection/connection.ts";
import type { ClientOptions } from "./connection/connection-options.ts";
import { CLIENT_PUT_RULES, type ClientPutOptions, putExpiring, ttlOf } from "./expiring-put.ts";
import { deleteRange, put, range } from "./kv/index.ts";
import { type Bytes, type Header, KEY_SELECTION, type KeyValue, toHeader } from "./kv/key-value.ts";
import {
  DELETE_RULES,
  type DeleteOptions,
  GET_RULES,
  type GetOptions,
  toDeleteRequest,
  toPutRequest,
  toRangeRequest,
} from "./kv/options.ts";
import type { DeleteResult, GetResult, PutResult } from "./kv/results.ts";
import { TXN_PARTS, Txn, type TxnParts } from "./kv/txn.ts";
import {
  grantOptionsOf,
  KeptLease,
  type LeaseOptions,
  type LeaseTime,
  randomLeaseId,
  requestLease,
  warnOfMilliseconds,
} from "./lease.ts";
import { MaintenanceCalls } from "./maintenance.ts";
import { requireNode } from "./node-version.ts";
import type { Duty } from "./recipes/duty.ts";
import { elect } from "./recipes/elect.ts";
import { Leadership, observeLeader } from "./recipes/election.ts";
import { type Counter, Counters, type IncrementOptions } from "./recipes/increment.ts";
import { KeyQueues } from "./recipes/key-queues.ts";
import { type Live, LiveMap, type LiveOptions } from "./recipes/live.ts";
import {
  LOCK_OPTIONS,
  Lock,
  type LockArgument,
  type LockedAction,
  type LockHolder,
  type LockOptions,
  lockArguments,
  lockHolder,
  whileHeld,
} from "./recipes/lock.ts";
import { type OnceOptions, type OnceResult, once } from "./recipes/once.ts";
import { list } from "./recipes/read-prefix.ts";
import type { KvClient } from "./recipes/recipe-client.ts";
import { type ClientTransaction, transaction } from "./recipes/transaction.ts";
import { type Change, type UpdateOptions, update } from "./recipes/update.ts";
import { firstInQueue } from "./recipes/wait-queue.ts";
import { type HistoryOptions, history } from "./watch/history.ts";
import { WATCH_RULES, type WatchedChange, Watcher, type WatchOptions } from "./watch/watch.ts";

const LOCK_TTL_SECONDS = 60;
const CLIENT_GET_RULES = { ...GET_RULES, ...CANCELLABLE };
const CLIENT_DELETE_RULES = { ...DELETE_RULES, ...CANCELLABLE };

/**
 * A client of a Keelson or etcd cluster: `await using client = new Client({ endpoints: ["127.0.0.1:2379"] })`.
 *
 * Calls reject with RpcError, which has a code and etcd's text. Reads are retried at other members. A write that may
 * have been applied is never sent again: it rejects with IndeterminateError.
 */
export class Client implements AsyncDisposable {
  /** For calls that have no method here, with etcd's own messages. */
  readonly connection: Connection;
  readonly cluster: ClusterCalls;
  readonly auth: AuthCalls;
  readonly maintenance: MaintenanceCalls;
  readonly #updates: KeyQueues;
  readonly #counters: Counters;

  /** Connects with the first call. Throws EndpointError, TlsOptionsError, and an Error if Node.js is too old. */
  constructor(options: ClientOptions | ClientOptions["endpoints"]) {
    requireNode(process.versions.node);
    this.connection = new Connection(options);
    this.#updates = new KeyQueues(this.connection);
    this.#counters = new Counters(this.#withoutOverrides(), this.#updates);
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

  async put(key: Bytes, value: Bytes, options: ClientPutOptions = {}): Promise<PutResult> {
    checkLeniently("client.put", options, CLIENT_PUT_RULES);
    const ttlSeconds = ttlOf("client.put", options);
    if (ttlSeconds !== undefined) return await putExpiring(this.connection, { key, value, ttlSeconds }, options);
    return await put(this.connection, toPutRequest(key, value, options), { signal: options.signal });
  }

  /** Reads the key, or the keys that the options select. */
  async get(key: Bytes, options: GetOptions & Cancellable = {}): Promise<GetResult> {
    checkLeniently("client.get", options, CLIENT_GET_RULES);
    return await range(this.connection, toRangeRequest(key, options), { signal: options.signal });
  }

  /** Reads one key. Undefined if it doesn't exist. */
  async getKey(key: Bytes, options: GetOptions & Cancellable = {}): Promise<KeyValue | undefined> {
    return (await this.get(key, options)).kvs[0];
  }

  /**
   * The keys under `prefix` in order, read in pages at one revision: `for await (const kv of client.list("users/"))`.
   * Throws RpcError "out-of-range" if that revision is compacted before the last page.
   */
  list(prefix: Bytes, options: Cancellable = {}): AsyncGenerator<KeyValue, void, undefined> {
    checkValue("client.list", "the prefix", prefix, is.bytes);
    return list(this.#withoutOverrides(), prefix, { signal: signalOf("client.list", options) });
  }

  async delete(key: Bytes, options: DeleteOptions & Cancellable = {}): Promise<DeleteResult> {
    checkLeniently("client.delete", options, CLIENT_DELETE_RULES);
    return await deleteRange(this.connection, toDeleteRequest(key, options), { signal: options.signal });
  }

  /**
   * Computes a key's new value from its current one: `client.update("n", (kv) => String(Number(kv?.text ?? 0) +
   * 1))`. Runs `change` again if the key changed concurrently. If `change` returns undefined, nothing is written.
   * Without `ttlSeconds`, the key keeps its lease. Resolves with its resulting state.
   */
  async update(key: Bytes, change: Change, options: UpdateOptions = {}): Promise<KeyValue | undefined> {
    checkValue("client.update", "the change", change, is.callback);
    checkLeniently("client.update", options, { ttlSeconds: is.anything, signal: is.signal });
    const ttlSeconds = ttlOf("client.update", { ttlSeconds: options.ttlSeconds });
    const { signal } = options;
    return await update(this.#withoutOverrides(), this.#updates, { key, change, ttlSeconds, signal });
  }

  /** With `withExpiry: true`, also resolves with the time at which the key expires. Rejects as the plain form does. */
  increment<WithExpiry extends boolean>(
    key: Bytes,
    options: IncrementOptions & { readonly withExpiry: WithExpiry },
  ): Promise<WithExpiry extends true ? Counter : number>;
  /**
   * Adds to a counter atomically, and resolves with its new value. A missing key counts as 0. Rejects with TypeError if
   * the value is no whole number, and with RangeError beyond the safe integers.
   */
  increment(key: Bytes, options?: IncrementOptions): Promise<number>;
  async increment(key: Bytes, options: IncrementOptions = {}): Promise<number | Counter> {
    return await this.#counters.increment(key, options);
  }

  /**
   * Reads and writes several keys atomically: `client.transaction(async (tx) => tx.put("b", (await tx.get("a")) ??
   * ""))`. Runs the function again if a key that it read changes before the commit.
   */
  async transaction<T>(action: (tx: ClientTransaction) => Promise<T> | T, options: Cancellable = {}): Promise<T> {
    checkValue("client.transaction", "the action", action, is.callback);
    return await transaction(this.#withoutOverrides(), action, { signal: signalOf("client.transaction", options) });
  }

  /** Builds a transaction, beginning with `parts`. Nothing is sent before `commit()`. */
  txn(parts: TxnParts = {}): Txn {
    checkOptions("client.txn", parts, TXN_PARTS);
    return new Txn(this.connection, parts);
  }

  /** Discards the history before `revision`. With `physical`, resolves when it is removed from the member's disk. */
  async compact(
    revision: number,
    options: { readonly physical?: boolean | undefined } & Cancellable = {},
  ): Promise<Header> {
    checkValue("client.compact", "the revision", revision, is.integer);
    checkLeniently("client.compact", options, { physical: is.flag, signal: is.signal });
    const { physical, signal } = options;
    const request = { revision: BigInt(revision), physical: isOn(physical) };
    return toHeader((await this.connection.unary(KV.method.compact, request, { kind: "write", signal })).header);
  }

  /** The changes of a key or a range, oldest first, from the last compaction until now. */
  history(key: Bytes, options: HistoryOptions = {}): AsyncGenerator<WatchedChange, void, undefined> {
    checkLeniently("client.history", options, { ...KEY_SELECTION, ...CANCELLABLE });
    return history(this.connection, key, options);
  }

  /** Watches a key or a range: `for await (const { events } of client.watch("users/", { prefix: true }))`. */
  watch(key: Bytes, options: WatchOptions = {}, ...surplus: readonly never[]): Watcher {
    if ([options, ...surplus].some(is.callback.accepts)) {
      throw new TypeError("client.watch takes no callback; write: for await (const { events } of client.watch(key))");
    }
    checkLeniently("client.watch", options, WATCH_RULES);
    return new Watcher(this.connection, key, options);
  }

  /** Grants a lease, and renews it until it is revoked, closed or lost. */
  async lease(ttlSeconds: number, options: LeaseOptions = {}): Promise<KeptLease> {
    const grant = grantOptionsOf("client.lease", ttlSeconds, options);
    warnOfMilliseconds(grant.ttlSeconds);
    return KeptLease.grant(this.connection, grant);
  }

  /** Grants a lease that isn't renewed. The granted TTL may be longer than the requested one. */
  async grantLease(
    ttlSeconds: number,
    options: LeaseOptions = {},
  ): Promise<{ readonly id: bigint; readonly ttlSeconds: number }> {
    const granted = await requestLease(this.connection, grantOptionsOf("client.grantLease", ttlSeconds, options));
    return { id: granted.id, ttlSeconds: granted.ttlSeconds };
  }

  /** Ends a lease and deletes its keys. */
  async revokeLease(lease: Identified, options: Cancellable = {}): Promise<Header> {
    const id = idOf("client.revokeLease", "the lease", lease);
    const signal = signalOf("client.revokeLease", options);
    const { header } = await this.connection.unary(Lease.method.leaseRevoke, { ID: id }, { kind: "write", signal });
    return toHeader(header);
  }

  async leaseTime(
    lease: Identified,
    options: { readonly keys?: boolean | undefined } & Cancellable = {},
  ): Promise<LeaseTime> {
    checkLeniently("client.leaseTime", options, { keys: is.flag, signal: is.signal });
    const request = { ID: idOf("client.leaseTime", "the lease", lease), keys: isOn(options.keys) };
    const call = { kind: "read", signal: options.signal } as const;
    const time = await this.connection.unary(Lease.method.leaseTimeToLive, request, call);
    return { ttlSeconds: Number(time.TTL), grantedTtlSeconds: Number(time.grantedTTL), keys: time.keys };
  }

  async leases(options: Cancellable = {}): Promise<readonly bigint[]> {
    const signal = signalOf("client.leases", options);
    const { leases } = await this.connection.unary(Lease.method.leaseLeases, {}, { kind: "read", signal });
    return leases.map(({ ID }) => ID);
  }

  /** Waits for the lock `name`. `await using lock = await client.lock("name")` releases it at the end of the block. */
  lock(name: Bytes, options?: LockOptions): Promise<Lock>;
  /** Waits for the lock `name`, runs `action`, and releases the lock. Settles as `action` does. */
  lock<T>(name: Bytes, action: LockedAction<T>, options?: LockOptions): Promise<T>;
  lock<T>(name: Bytes, options: LockOptions | undefined, action: LockedAction<T>): Promise<T>;
  async lock(name: Bytes, ...rest: readonly LockArgument[]): Promise<unknown> {
    const { options, action } = lockArguments("client.lock", name, rest);
    const lock = Lock.acquire(this.connection, { name, lease: this.#contenderLease(options), signal: options.signal });
    return action === undefined ? lock : whileHeld(await lock, action);
  }

  /**
   * Takes the lock `name` if it is free. Otherwise resolves with undefined, without waiting; `lockHolder` names the
   * holder.
   */
  tryLock(name: Bytes, options?: LockOptions): Promise<Lock | undefined>;
  /**
   * Runs `action` under the lock `name`, and settles as it does. If the lock isn't free, resolves with undefined
   * instead.
   */
  tryLock<T>(name: Bytes, action: LockedAction<T>, options?: LockOptions): Promise<T | undefined>;
  tryLock<T>(name: Bytes, options: LockOptions | undefined, action: LockedAction<T>): Promise<T | undefined>;
  async tryLock(name: Bytes, ...rest: readonly LockArgument[]): Promise<unknown> {
    const { options, action } = lockArguments("client.tryLock", name, rest);
    const { signal } = options;
    if ((await this.lockHolder(name, { signal })) !== undefined) return undefined; // a busy lock costs no write
    const lock = await Lock.tryAcquire(this.connection, { name, lease: this.#contenderLease(options), signal });
    return lock === undefined || action === undefined ? lock : whileHeld(lock, action);
  }

  /** The holder of the lock `name`. Undefined if it is free. */
  async lockHolder(name: Bytes, options: Cancellable = {}): Promise<LockHolder | undefined> {
    return await lockHolder(this.connection, name, { signal: signalOf("client.lockHolder", options) });
  }

  /** Waits to become leader of the election `name`. Observers see `value`. */
  async campaign(name: Bytes, value: Bytes, options: LockOptions = {}): Promise<Leadership> {
    checkValue("client.campaign", "the name", name, is.bytes);
    checkValue("client.campaign", "the value", value, is.bytes);
    checkLeniently("client.campaign", options, LOCK_OPTIONS);
    const lease = this.#contenderLease(options);
    return Leadership.campaign(this.connection, { name, value, lease, signal: options.signal });
  }

  /** The key and value of the leader of the election `name`. Undefined if there is none. */
  async leader(name: Bytes, options: Cancellable = {}): Promise<KeyValue | undefined> {
    return (await firstInQueue(this.connection, name, { signal: signalOf("client.leader", options) })).kv;
  }

  /** Yields the leader of the election `name`, now and after every change. */
  observe(name: Bytes, options: Cancellable = {}): AsyncGenerator<KeyValue, void, undefined> {
    const signal = signalOf("client.observe", options) ?? this.connection.ended;
    return observeLeader(this.connection, { name, signal });
  }

  /**
   * Runs `job` unless a caller with the same key has: `client.once("report/2030-01-01", sendReport)`. Waits through
   * outages. By default the job runs at most once; with `ifInterrupted: "rerun"` it runs until one run has returned.
   * `ttlSeconds` defaults to 15.
   */
  async once<T>(key: string, job: Duty<T>, options: OnceOptions = {}): Promise<OnceResult<T>> {
    return await once(this, key, job, options);
  }

  /**
   * Waits for the lock `name`, also through outages, runs `duty`, releases the lock, and settles as the duty did. If
   * the duty rejects after the lock was lost, waits for another turn instead. `signal` also aborts the duty; the call
   * then rejects. `ttlSeconds` defaults to 15.
   */
  async elect<T>(name: string, duty: Duty<T>, options: LockOptions = {}): Promise<T> {
    return await elect(this, name, duty, options);
  }

  /**
   * Reads the keys under `prefix` into a map, and keeps it up to date:
   * `await using flags = await client.live("flags/")`.
   */
  async live<T = string>(prefix: string, options: LiveOptions<T> = {}): Promise<Live<T>> {
    return await LiveMap.open(this, prefix, options);
  }

  /**
   * For methods that build on their reads. With a subclass's `get` that caches, or prefixes keys, comparisons would
   * never hold, and pages wouldn't continue each other.
   */
  #withoutOverrides(): KvClient {
    const { get, txn } = Client.prototype;
    return { connection: this.connection, get: get.bind(this), txn: txn.bind(this) };
  }

  /** The lease of a lock or a leadership. It is granted when its contender enters the queue. */
  #contenderLease(options: LockOptions): KeptLease {
    const { ttlSeconds } = grantOptionsOf("client.lease", options.ttlSeconds ?? LOCK_TTL_SECONDS, {});
    warnOfMilliseconds(ttlSeconds);
    return new KeptLease(this.connection, { id: this.connection.lockLeaseId?.() ?? randomLeaseId(), ttlSeconds });
  }
}
