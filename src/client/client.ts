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
import { withJsonIds } from "./json-ids.ts";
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
 * have been applied is never sent again: it rejects with IndeterminateError. An argument of the wrong kind is a
 * TypeError, and nothing is sent.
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

  /**
   * Ends all calls, watches and renewals. Leases and locks that are still held expire after their TTL. Never throws.
   * @example
   * ```ts
   * await client.put("users/1", "Ada");
   * client.close();
   * ```
   */
  close(): void {
    this.connection.close();
  }

  /** Closes the client. Never rejects. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  /**
   * Writes a key. With `ttlSeconds` or a `lease` it expires; otherwise it becomes permanent.
   * @throws RpcError in an outage, or after a refusal: "not-found" if the lease is gone, "invalid-argument" if the
   * request is too large, "resource-exhausted" if the database is full.
   * @throws IndeterminateError if the write may have been applied.
   * @example
   * ```ts
   * await client.put("users/1", JSON.stringify({ name: "Ada" }));
   * await client.put("tokens/7f3a", "users/1", { ttlSeconds: 3600 });
   * ```
   */
  async put(key: Bytes, value: Bytes, options: ClientPutOptions = {}): Promise<PutResult> {
    checkLeniently("client.put", options, CLIENT_PUT_RULES);
    const ttlSeconds = ttlOf("client.put", options);
    if (ttlSeconds !== undefined) return await putExpiring(this.connection, { key, value, ttlSeconds }, options);
    return await put(this.connection, toPutRequest(key, value, options), { signal: options.signal });
  }

  /**
   * Reads the key, or the keys that the options select. The read is linearizable, unless `serializable` is set.
   * @throws RpcError in an outage, or after a refusal: "out-of-range" if `revision` is compacted or in the future.
   * @example
   * ```ts
   * await client.put("users/1", "Ada");
   * const { kvs } = await client.get("users/", { prefix: true, limit: 10 });
   * kvs.map((kv) => kv.text); // => ["Ada"]
   * ```
   */
  async get(key: Bytes, options: GetOptions & Cancellable = {}): Promise<GetResult> {
    checkLeniently("client.get", options, CLIENT_GET_RULES);
    return await range(this.connection, toRangeRequest(key, options), { signal: options.signal });
  }

  /**
   * Reads one key. Undefined if it doesn't exist.
   * @throws RpcError in an outage, or after a refusal: "out-of-range" if `revision` is compacted or in the future.
   * @example
   * ```ts
   * await client.put("users/1", "Ada");
   * (await client.getKey("users/1"))?.text; // => "Ada"
   * ```
   */
  async getKey(key: Bytes, options: GetOptions & Cancellable = {}): Promise<KeyValue | undefined> {
    return (await this.get(key, options)).kvs[0];
  }

  /**
   * Yields the keys under `prefix` in order, read in pages at one revision.
   * @throws RpcError in an outage, or after a refusal: "out-of-range" if that revision is compacted before the last
   * page.
   * @example
   * ```ts
   * await client.put("users/1", "Ada");
   * for await (const kv of client.list("users/")) {
   *   kv.keyText; // => "users/1"
   * }
   * ```
   */
  list(prefix: Bytes, options: Cancellable = {}): AsyncGenerator<KeyValue, void, undefined> {
    checkValue("client.list", "the prefix", prefix, is.bytes);
    return list(this.#withoutOverrides(), prefix, { signal: signalOf("client.list", options) });
  }

  /**
   * Deletes the key, or the keys that the options select. A missing key is no error.
   * @throws RpcError in an outage, or after a refusal.
   * @throws IndeterminateError if the write may have been applied.
   * @example
   * ```ts
   * await client.put("users/1", "Ada");
   * (await client.delete("users/", { prefix: true })).deleted; // => 1
   * ```
   */
  async delete(key: Bytes, options: DeleteOptions & Cancellable = {}): Promise<DeleteResult> {
    checkLeniently("client.delete", options, CLIENT_DELETE_RULES);
    return await deleteRange(this.connection, toDeleteRequest(key, options), { signal: options.signal });
  }

  /**
   * Computes a key's new value from its current one, and resolves with the key's resulting state. Runs `change` again
   * if the key changed concurrently. If `change` returns undefined, nothing is written. Without `ttlSeconds`, the key
   * keeps its lease. An update waits for the client's earlier updates and increments of the key, and later ones wait
   * for it. Conflicts never time out, so pass `signal` to limit the wait.
   * @throws The error of `change`; nothing is written then.
   * @throws RpcError in an outage, or after a refusal.
   * @throws IndeterminateError if the write may have been applied.
   * @example
   * ```ts
   * const kv = await client.update("tags", (kv) => JSON.stringify([...(kv?.json<string[]>() ?? []), "new"]));
   * kv?.json(); // => ["new"]
   * ```
   */
  async update(key: Bytes, change: Change, options: UpdateOptions = {}): Promise<KeyValue | undefined> {
    checkValue("client.update", "the change", change, is.callback);
    checkLeniently("client.update", options, { ttlSeconds: is.anything, signal: is.signal });
    const ttlSeconds = ttlOf("client.update", { ttlSeconds: options.ttlSeconds });
    const { signal } = options;
    return await update(this.#withoutOverrides(), this.#updates, { key, change, ttlSeconds, signal });
  }

  /**
   * With `withExpiry: true`, resolves with the counter's new value and the time at which its key expires.
   * @throws TypeError if the key's value is no whole number.
   * @throws RangeError if the value or the sum is no safe integer.
   * @throws RpcError in an outage, or after a refusal.
   * @throws IndeterminateError if the call may have counted.
   * @example
   * ```ts
   * const { value, expiresAt } = await client.increment("hits/ada", { ttlSeconds: 60, withExpiry: true });
   * [value, expiresAt instanceof Date]; // => [1, true]
   * ```
   */
  increment<WithExpiry extends boolean>(
    key: Bytes,
    options: IncrementOptions & { readonly withExpiry: WithExpiry },
  ): Promise<WithExpiry extends true ? Counter : number>;
  /**
   * Adds to a counter atomically, and resolves with its new value. A missing key counts as 0.
   * @throws TypeError if the key's value is no whole number.
   * @throws RangeError if the value or the sum is no safe integer.
   * @throws RpcError in an outage, or after a refusal.
   * @throws IndeterminateError if the call may have counted.
   * @example
   * ```ts
   * await client.increment("hits/ada", { ttlSeconds: 60 }); // => 1
   * await client.increment("hits/ada", { by: 5 }); // => 6
   * ```
   */
  increment(key: Bytes, options?: IncrementOptions): Promise<number>;
  async increment(key: Bytes, options: IncrementOptions = {}): Promise<number | Counter> {
    return await this.#counters.increment(key, options);
  }

  /**
   * Reads and writes several keys atomically, and resolves with the result of `action`. Runs it again if a key that it
   * read changes before the commit, so it should have no other effects.
   * @throws The error of `action`; nothing is written then.
   * @throws RpcError in an outage, or after a refusal: "invalid-argument" for too many keys, by default more than 128.
   * @throws IndeterminateError if the write may have been applied.
   * @example
   * ```ts
   * await client.transaction(async (tx) => {
   *   tx.put("archive/1", (await tx.getText("inbox/1")) ?? "");
   *   tx.delete("inbox/1");
   * });
   * ```
   */
  async transaction<T>(action: (tx: ClientTransaction) => Promise<T> | T, options: Cancellable = {}): Promise<T> {
    checkValue("client.transaction", "the action", action, is.callback);
    return await transaction(this.#withoutOverrides(), action, { signal: signalOf("client.transaction", options) });
  }

  /**
   * Builds a transaction, beginning with `parts`. Nothing is sent before `commit()`.
   * @throws TypeError for an unknown part.
   * @example
   * ```ts
   * const create = client.txn().when(compare.version("k", "=", 0)).do(op.put("k", "v"));
   * (await create.commit()).succeeded; // => true
   * ```
   */
  txn(parts: TxnParts = {}): Txn {
    checkOptions("client.txn", parts, TXN_PARTS);
    return new Txn(this.connection, parts);
  }

  /**
   * Discards the history before `revision`. With `physical`, resolves when it is removed from the member's disk.
   * @throws RpcError in an outage, or after a refusal: "out-of-range" if `revision` is compacted or in the future.
   * @throws IndeterminateError if the write may have been applied.
   * @example
   * ```ts
   * const { header } = await client.put("users/1", "Ada");
   * await client.compact(header.revision);
   * ```
   */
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

  /**
   * The changes of a key or a range, oldest first, from the last compaction until now.
   * @throws RpcError in an outage, or after a refusal.
   * @example
   * ```ts
   * await client.put("users/1", "Ada");
   * await client.delete("users/1");
   * const changes = await Array.fromAsync(client.history("users/1"));
   * changes.flatMap(({ events }) => events.map(({ type }) => type)); // => ["put", "delete"]
   * ```
   */
  history(key: Bytes, options: HistoryOptions = {}): AsyncGenerator<WatchedChange, void, undefined> {
    checkLeniently("client.history", options, { ...KEY_SELECTION, ...CANCELLABLE });
    return history(this.connection, key, options);
  }

  /**
   * Watches a key or a range. The iteration resumes after an outage, without missing a change.
   * @throws CompactedError from the iteration, if the next revision was compacted; RestoredError after a restore.
   * @throws RpcError from the iteration, after a refusal such as "permission-denied".
   * @example
   * ```ts
   * const { header } = await client.put("users/1", "Ada");
   * for await (const { events } of client.watch("users/", { prefix: true, startRevision: header.revision })) {
   *   events[0]?.kv.text; // => "Ada"
   *   break;
   * }
   * ```
   */
  watch(key: Bytes, options: WatchOptions = {}, ...surplus: readonly never[]): Watcher {
    if ([options, ...surplus].some(is.callback.accepts)) {
      throw new TypeError("client.watch takes no callback; write: for await (const { events } of client.watch(key))");
    }
    checkLeniently("client.watch", options, WATCH_RULES);
    return new Watcher(this.connection, key, options);
  }

  /**
   * Grants a lease, and renews it until it is revoked, closed or lost.
   * @throws RpcError in an outage, or after a refusal: "failed-precondition" if the `id` is taken.
   * @throws IndeterminateError if the lease may have been granted.
   * @example
   * ```ts
   * await using lease = await client.lease(10);
   * await client.put("workers/1", "up", { lease });
   * ```
   */
  async lease(ttlSeconds: number, options: LeaseOptions = {}): Promise<KeptLease> {
    const grant = grantOptionsOf("client.lease", ttlSeconds, options);
    warnOfMilliseconds(grant.ttlSeconds);
    return KeptLease.grant(this.connection, grant);
  }

  /**
   * Grants a lease that isn't renewed. The granted TTL may be longer than the requested one.
   * @throws RpcError in an outage, or after a refusal: "failed-precondition" if the `id` is taken.
   * @throws IndeterminateError if the lease may have been granted.
   * @example
   * ```ts
   * const lease = await client.grantLease(60);
   * await client.put("offers/1", "open", { lease });
   * ```
   */
  async grantLease(
    ttlSeconds: number,
    options: LeaseOptions = {},
  ): Promise<{ readonly id: bigint; readonly ttlSeconds: number }> {
    const granted = await requestLease(this.connection, grantOptionsOf("client.grantLease", ttlSeconds, options));
    return withJsonIds({ id: granted.id, ttlSeconds: granted.ttlSeconds });
  }

  /**
   * Ends a lease and deletes its keys.
   * @throws RpcError in an outage, or after a refusal: "not-found" if the lease is gone.
   * @throws IndeterminateError if the write may have been applied.
   * @example
   * ```ts
   * const lease = await client.grantLease(60);
   * await client.put("offers/1", "open", { lease });
   * await client.revokeLease(lease);
   * await client.getKey("offers/1"); // => undefined
   * ```
   */
  async revokeLease(lease: Identified, options: Cancellable = {}): Promise<Header> {
    const id = idOf("client.revokeLease", "the lease", lease);
    const signal = signalOf("client.revokeLease", options);
    const { header } = await this.connection.unary(Lease.method.leaseRevoke, { ID: id }, { kind: "write", signal });
    return toHeader(header);
  }

  /**
   * A lease's remaining and granted TTL in seconds, and with `keys` its keys. If it is gone, `ttlSeconds` is -1.
   * @throws RpcError in an outage, or after a refusal.
   * @example
   * ```ts
   * const lease = await client.grantLease(60);
   * (await client.leaseTime(lease)).grantedTtlSeconds; // => 60
   * ```
   */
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

  /**
   * The ids of all leases.
   * @throws RpcError in an outage, or after a refusal.
   * @example
   * ```ts
   * const lease = await client.grantLease(60);
   * await client.leases(); // => [lease.id]
   * ```
   */
  async leases(options: Cancellable = {}): Promise<readonly bigint[]> {
    const signal = signalOf("client.leases", options);
    const { leases } = await this.connection.unary(Lease.method.leaseLeases, {}, { kind: "read", signal });
    return withJsonIds(leases.map(({ ID }) => ID));
  }

  /**
   * Waits for the lock `name`, which is renewed until it is released. `ttlSeconds` defaults to 60.
   * @throws The signal's reason if it aborts the wait.
   * @throws RpcError in an outage, or after a refusal: "not-found" if an outage outlasts the TTL.
   * @throws IndeterminateError if a write got no answer; the caller doesn't hold the lock.
   * @example
   * ```ts
   * await using lock = await client.lock("locks/backup", { ttlSeconds: 15 });
   * await client.txn().when(lock.held).do(op.put("backup/state", "running")).commit();
   * ```
   */
  lock(name: Bytes, options?: LockOptions): Promise<Lock>;
  /**
   * Waits for the lock `name`, runs `action`, and releases the lock. Settles as `action` does.
   * @throws The error of `action`, or what the form without an action throws.
   * @example
   * ```ts
   * await client.lock("locks/backup", async ({ signal }) => (signal.aborted ? "lost" : "done")); // => "done"
   * ```
   */
  lock<T>(name: Bytes, action: LockedAction<T>, options?: LockOptions): Promise<T>;
  /**
   * The same, with the options before the action.
   * @throws The error of `action`, or what the form without an action throws.
   */
  lock<T>(name: Bytes, options: LockOptions | undefined, action: LockedAction<T>): Promise<T>;
  async lock(name: Bytes, ...rest: readonly LockArgument[]): Promise<unknown> {
    const { options, action } = lockArguments("client.lock", name, rest);
    const lock = Lock.acquire(this.connection, { name, lease: this.#contenderLease(options), signal: options.signal });
    return action === undefined ? lock : whileHeld(await lock, action);
  }

  /**
   * Takes the lock `name` if it is free. Otherwise resolves with undefined, without waiting; `lockHolder` names the
   * holder.
   * @throws RpcError in an outage, or after a refusal.
   * @throws IndeterminateError if a write got no answer; the caller doesn't hold the lock.
   * @example
   * ```ts
   * await using lock = await client.tryLock("locks/backup");
   * await client.tryLock("locks/backup"); // => undefined
   * ```
   */
  tryLock(name: Bytes, options?: LockOptions): Promise<Lock | undefined>;
  /**
   * Runs `action` under the lock `name`, and settles as it does. If the lock isn't free, resolves with undefined
   * instead.
   * @throws The error of `action`, or what the form without an action throws.
   */
  tryLock<T>(name: Bytes, action: LockedAction<T>, options?: LockOptions): Promise<T | undefined>;
  /**
   * The same, with the options before the action.
   * @throws The error of `action`, or what the form without an action throws.
   */
  tryLock<T>(name: Bytes, options: LockOptions | undefined, action: LockedAction<T>): Promise<T | undefined>;
  async tryLock(name: Bytes, ...rest: readonly LockArgument[]): Promise<unknown> {
    const { options, action } = lockArguments("client.tryLock", name, rest);
    const { signal } = options;
    if ((await this.lockHolder(name, { signal })) !== undefined) return undefined; // a busy lock costs no write
    const lock = await Lock.tryAcquire(this.connection, { name, lease: this.#contenderLease(options), signal });
    return lock === undefined || action === undefined ? lock : whileHeld(lock, action);
  }

  /**
   * The holder of the lock `name`. Undefined if it is free.
   * @throws RpcError in an outage, or after a refusal.
   * @example
   * ```ts
   * await using lock = await client.lock("locks/backup");
   * (await client.lockHolder("locks/backup"))?.revision; // => lock.revision
   * ```
   */
  async lockHolder(name: Bytes, options: Cancellable = {}): Promise<LockHolder | undefined> {
    return await lockHolder(this.connection, name, { signal: signalOf("client.lockHolder", options) });
  }

  /**
   * Waits to become leader of the election `name`. Observers see `value`.
   * @throws The signal's reason if it aborts the wait.
   * @throws RpcError in an outage, or after a refusal: "not-found" if an outage outlasts the TTL.
   * @throws IndeterminateError if a write got no answer; the caller doesn't lead.
   * @example
   * ```ts
   * await using leadership = await client.campaign("indexer", "host-1");
   * await leadership.proclaim("host-1, ready");
   * ```
   */
  async campaign(name: Bytes, value: Bytes, options: LockOptions = {}): Promise<Leadership> {
    checkValue("client.campaign", "the name", name, is.bytes);
    checkValue("client.campaign", "the value", value, is.bytes);
    checkLeniently("client.campaign", options, LOCK_OPTIONS);
    const lease = this.#contenderLease(options);
    return Leadership.campaign(this.connection, { name, value, lease, signal: options.signal });
  }

  /**
   * The key and value of the leader of the election `name`. Undefined if there is none.
   * @throws RpcError in an outage, or after a refusal.
   * @example
   * ```ts
   * await using leadership = await client.campaign("indexer", "host-1");
   * (await client.leader("indexer"))?.text; // => "host-1"
   * ```
   */
  async leader(name: Bytes, options: Cancellable = {}): Promise<KeyValue | undefined> {
    return (await firstInQueue(this.connection, name, { signal: signalOf("client.leader", options) })).kv;
  }

  /**
   * Yields the leader of the election `name`, now and after changes. It may skip a value that is already replaced.
   * @throws RpcError if the first read fails, or after a refusal. Later outages are retried.
   * @example
   * ```ts
   * await using leadership = await client.campaign("indexer", "host-1");
   * for await (const leader of client.observe("indexer")) {
   *   leader.text; // => "host-1"
   *   break;
   * }
   * ```
   */
  observe(name: Bytes, options: Cancellable = {}): AsyncGenerator<KeyValue, void, undefined> {
    const signal = signalOf("client.observe", options) ?? this.connection.ended;
    return observeLeader(this.connection, { name, signal });
  }

  /**
   * Runs `job` unless a caller with the same key has. Waits through outages. By default the job runs at most once; with
   * `ifInterrupted: "rerun"` it runs until one run has returned. `ttlSeconds` defaults to 15.
   * @throws The job's error, or the signal's reason.
   * @throws RpcError "cancelled" after `close()`, or after a refusal such as "permission-denied".
   * @example
   * ```ts
   * await client.once("report/2030-01-01", () => "sent"); // => { ran: true, value: "sent" }
   * await client.once("report/2030-01-01", () => "sent"); // => { ran: false }
   * ```
   */
  async once<T>(key: string, job: Duty<T>, options: OnceOptions = {}): Promise<OnceResult<T>> {
    return await once(this, key, job, options);
  }

  /**
   * Waits for the lock `name`, also through outages, runs `duty`, releases the lock, and settles as the duty did. If
   * the duty rejects after the lock was lost, waits for another turn instead. `signal` also aborts the duty; the call
   * then rejects. `ttlSeconds` defaults to 15.
   * @throws The duty's error, or the signal's reason.
   * @throws RpcError "cancelled" after `close()`, or after a refusal such as "permission-denied".
   * @example
   * ```ts
   * await client.elect("indexer", async ({ signal }) => (signal.aborted ? "deposed" : "done")); // => "done"
   * ```
   */
  async elect<T>(name: string, duty: Duty<T>, options: LockOptions = {}): Promise<T> {
    return await elect(this, name, duty, options);
  }

  /**
   * Reads the keys under `prefix` into a map, and keeps it up to date.
   * @throws RpcError if the first read fails. A later error that stops the updates aborts `failed`.
   * @example
   * ```ts
   * await client.put("flags/beta", "true");
   * await using flags = await client.live("flags/", { parse: JSON.parse });
   * flags.get("beta"); // => true
   * ```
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
