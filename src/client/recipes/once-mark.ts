// The marker key that prevents `client.once` from running a job again. In "skip" mode, it is created before the job
// runs, and is called a claim. In "rerun" mode, it is created afterwards, to record that the job has finished.
//
// Problem: process 1 creates the key, and the response is lost. Processes 2 and 3 find the key, and skip the job. If
// process 1 gave up, or assumed that another process had created the key, the job would never run. So the key's value
// is a random token: process 1 retries its transaction, and recognizes its own token.
//
// A shutdown affects the two modes differently. A pending claim is withdrawn, because this process will not run the
// job. A finished job is still recorded, because it would otherwise run again. Withdrawing a claim revokes the leases
// of its attempts and bars (blocks) their ids, so that the cluster rejects an attempt that arrives late (see
// db/mvcc/barred-ids.ts). A claim that can be cancelled therefore has a lease even if its key is kept forever. A second
// write then detaches the lease, and does nothing if it arrives after the withdrawal.

import { RpcError } from "../../protocol/etcd/index.ts";
import { KV, Lease } from "../../protocol/etcd/proto/index.ts";
import { UnsentError } from "../connection/call-limiter.ts";
import { isWorthRetrying } from "../connection/cleanup-retries.ts";
import { connectionOf } from "../connection/cluster-connection.ts";
import { commitExpiring, expiringPut, type KeyLease, newKeyLease } from "../expiring-put.ts";
import type { KeyValue } from "../kv/key-value.ts";
import { type CommitOptions, type Comparison, compare, type Operation, op, toTxnRequest } from "../kv/txn.ts";
import { revokeLease } from "../lease.ts";
import { performance } from "../real-time.ts";
import { DelayedAbort, within } from "../within.ts";
import type { RecipeClient } from "./recipe-client.ts";
import { retryThroughOutages, throwIfEnded } from "./retry.ts";

/** How long a caller waits for a cleanup, which then continues in the background. */
const CLEANUP_MS = 1000;
/** The TTL of a claim until its lease is detached. */
const UNCONFIRMED_SECONDS = 60;

type LeaseKind = Pick<KeyLease, "isBarrable">;

/** Creates the marker key for one call of `once`. */
export class OnceMark {
  readonly #client: RecipeClient;
  readonly #key: string;
  readonly #keepSeconds: number;
  readonly #token = crypto.randomUUID();
  /**
   * The lease ids of failed attempts, which `#cleanUp` revokes. Each attempt uses a new lease, so that an outage
   * does not shorten `keepSeconds`.
   */
  readonly #unusedLeases = new Set<bigint>();
  /** Whether an attempt to create the key may have been sent. */
  #mayExist = false;

  constructor(client: RecipeClient, key: string, keepSeconds: number) {
    this.#client = client;
    this.#key = key;
    this.#keepSeconds = keepSeconds;
  }

  /**
   * Claims the job by creating the key. Resolves with its create revision, or with undefined if another caller was
   * first.
   */
  async claim(signal: AbortSignal | undefined): Promise<number | undefined> {
    const client = this.#client;
    const isOwn = compare.value(this.#key, "=", this.#token);
    const removal = op.delete(this.#key);
    // Until `cancelCleanup` is called, `client.close()` withdraws the claim.
    const cancelCleanup = connectionOf(client).atClose(KV.method.txn, toTxnRequest({ when: [isOwn], do: [removal] }));
    // After a cancellation, give a transaction in flight time to finish. Otherwise the withdrawal could overtake it.
    const grace = new DelayedAbort(signal, CLEANUP_MS);
    let own: KeyValue | undefined;
    try {
      own = await retryThroughOutages(client, signal, async () => {
        throwIfEnded(client, signal);
        // If the claim can be cancelled, it needs a lease whose id the withdrawal can bar.
        const call = { signal: grace.signal, queueSignal: signal };
        const created = await this.#create(call, { isBarrable: Boolean(signal) });
        if (!created?.lease || Number.isFinite(this.#keepSeconds)) return created;
        this.#unusedLeases.add(created.lease);
        throwIfEnded(client, signal);
        return await this.#detachLease(isOwn, call);
      });
      // An attempt that seemed to fail may have created the key. Its lease must not be revoked.
      if (own !== undefined) this.#unusedLeases.delete(own.lease);
      await this.#cleanUp(signal);
      // Don't add an `await` after this check. In that gap, `client.close()` could withdraw the claim of a job that
      // still runs, and an abort would stop a job that counts as run.
      throwIfEnded(client, signal);
    } catch (error) {
      const withdrawal = this.#mayExist ? this.#withdraw(isOwn, removal) : Promise.resolve();
      await this.#cleanUp(grace.signal, withdrawal.finally(cancelCleanup));
      throw error;
    } finally {
      grace[Symbol.dispose]();
    }
    cancelCleanup();
    return own?.createRevision;
  }

  /**
   * Records that the job has finished, by creating the key unless it exists. If `signal` is aborted, it keeps trying
   * for one more request timeout.
   */
  async record(signal: AbortSignal | undefined): Promise<void> {
    const client = this.#client;
    const grace = new DelayedAbort(signal, client.connection.requestTimeoutMs);
    try {
      const cancelCleanup = this.#createAtClose();
      // The record skips the client's queue, because a crash during that wait would repeat the job.
      const attempt = () => this.#create({ signal: grace.signal, skipsQueue: true });
      // If this throws, no lease is revoked, because the key may be attached to any of them.
      const own = await retryThroughOutages(client, grace.signal, attempt).finally(cancelCleanup);
      if (own !== undefined) this.#unusedLeases.delete(own.lease);
      await this.#cleanUp(grace.signal);
    } finally {
      grace[Symbol.dispose]();
    }
  }

  /**
   * Tries once to create the key. Resolves with the key if it holds this caller's token, and otherwise with undefined.
   */
  async #create(call: CommitOptions, options?: LeaseKind): Promise<KeyValue | undefined> {
    const { when, do: put, leases } = this.#creationParts(options);
    const read = op.get(this.#key);
    const txn = this.#client
      .txn()
      .when(...when)
      .do(...put, read)
      .otherwise(read);
    try {
      const { responses } = await commitExpiring(connectionOf(this.#client), txn, { leases, ...call });
      this.#mayExist = true;
      const kv = responses.find((response) => response.type === "get")?.kvs[0];
      return kv?.text === this.#token ? kv : undefined;
    } catch (error) {
      // Cleanups skip the client's queue, so cancelling a burst must not cause a cleanup for every queued claim.
      if (error instanceof UnsentError) throw error;
      this.#mayExist = true;
      for (const { id } of leases) this.#unusedLeases.add(id);
      throw error;
    }
  }

  /** Makes the key permanent, and resolves with it. If its lease has expired, rejects so that the claim is repeated. */
  async #detachLease(isOwn: Comparison, call: CommitOptions): Promise<KeyValue> {
    const txn = this.#client.txn().when(isOwn).do(op.put(this.#key, this.#token), op.get(this.#key));
    const kv = (await txn.commit(call)).responses.find((response) => response.type === "get")?.kvs[0];
    if (kv === undefined) throw new RpcError("not-found", "the claim expired before it was confirmed");
    return kv;
  }

  /** Deletes the key if it holds this caller's token. After a temporary failure, keeps trying in the background. */
  async #withdraw(isOwn: Comparison, removal: Operation): Promise<void> {
    const client = this.#client;
    try {
      await client.txn().when(isOwn).do(removal).commit({ skipsQueue: true });
    } catch (error) {
      if (!isWorthRetrying(error)) throw error;
      connectionOf(client).retryCleanup(this.#token, KV.method.txn, toTxnRequest({ when: [isOwn], do: [removal] }));
    }
  }

  /** Makes `client.close()` send a last attempt, until the returned function is called. */
  #createAtClose(): () => void {
    const connection = connectionOf(this.#client);
    const { leases, ...parts } = this.#creationParts();
    const create = () => connection.atClose(KV.method.txn, toTxnRequest(parts));
    const cancels = [create()];
    // `close()` cannot wait to learn whether the cluster supports puts with a TTL. So it always sends the fallback too:
    // an explicit lease grant, followed by the same transaction.
    for (const { id, ttlSeconds } of leases) {
      cancels.push(connection.atClose(Lease.method.leaseGrant, { ID: id, TTL: BigInt(ttlSeconds) }));
      cancels.push(create());
    }
    return () => {
      for (const cancel of cancels) cancel();
    };
  }

  /** Returns the parts of a transaction that creates the key, with a new lease if it needs one. */
  #creationParts(options?: LeaseKind) {
    const when = [compare.createRevision(this.#key, "=", 0)];
    const isPermanent = !Number.isFinite(this.#keepSeconds);
    if (isPermanent && !options?.isBarrable) return { when, do: [op.put(this.#key, this.#token)], leases: [] };
    const ttlSeconds = isPermanent ? UNCONFIRMED_SECONDS : this.#keepSeconds;
    const lease = { ...newKeyLease(connectionOf(this.#client), ttlSeconds), ...options };
    return { when, do: [expiringPut(this.#key, this.#token, lease)], leases: [lease] };
  }

  /**
   * Revokes the leases of failed attempts, which also deletes the key if such an attempt created it. Waits at most
   * CLEANUP_MS for the revocations and for `withdrawal`.
   */
  async #cleanUp(signal: AbortSignal | undefined, withdrawal?: Promise<unknown>): Promise<void> {
    const options = { bars: true, retriesInBackground: true, skipsQueue: true };
    const revocations = [...this.#unusedLeases].map((id) => revokeLease(connectionOf(this.#client), id, options));
    this.#unusedLeases.clear();
    const done = Promise.allSettled([withdrawal, ...revocations]);
    await within(done, { timeMs: performance.now() + CLEANUP_MS, signals: [signal] });
  }
}
