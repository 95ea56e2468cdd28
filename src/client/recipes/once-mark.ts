// The key with which `once` marks a job: as claimed before it runs, or as finished afterwards.
//
// Problem: process 1 creates the key, and the response is lost. Processes 2 and 3 find the key, and skip the job. If 1
// gave up, or took the key for another's, the job would run nowhere. So the key's value is a random token: 1 repeats
// its transaction, and recognizes the token.
//
// A shutdown has opposite effects on the two marks. A claim is withdrawn, because its job won't run. A finished job is
// still recorded, because it would run again.
import { KV, Lease } from "../../protocol/etcd/proto/index.ts";
import { commitExpiring, expiringPut, newKeyLease } from "../expiring-put.ts";
import type { KeyValue } from "../kv/key-value.ts";
import { compare, op, toTxnRequest } from "../kv/txn.ts";
import { requestLease } from "../lease.ts";
import { performance } from "../real-time.ts";
import { DelayedAbort, within } from "../within.ts";
import type { RecipeClient } from "./recipe-client.ts";
import { retryThroughOutages, throwIfEnded } from "./retry.ts";

/** How long a caller waits for a cleanup, which then continues in the background. */
const CLEANUP_MS = 1000;

/** One caller's mark. */
export class OnceMark {
  readonly #client: RecipeClient;
  readonly #key: string;
  readonly #keepSeconds: number;
  readonly #token = crypto.randomUUID();
  /** The leases that the key isn't known to have. Each attempt has its own, so an outage can't use up `keepSeconds`. */
  readonly #unused = new Set<bigint>();
  #mayExist = false;

  constructor(client: RecipeClient, key: string, keepSeconds: number) {
    this.#client = client;
    this.#key = key;
    this.#keepSeconds = keepSeconds;
  }

  /** Creates the key, and resolves with its revision. Undefined if another caller has created it. */
  async claim(signal: AbortSignal | undefined): Promise<number | undefined> {
    const client = this.#client;
    const [isOwn, removal] = [compare.value(this.#key, "=", this.#token), op.delete(this.#key)];
    const cancelCleanup = client.connection.atClose(KV.method.txn, toTxnRequest({ when: [isOwn], do: [removal] }));
    // A transaction in flight gets time to end: the withdrawal could otherwise overtake it.
    const late = new DelayedAbort(signal, CLEANUP_MS);
    let own: KeyValue | undefined;
    try {
      own = await retryThroughOutages(client, signal, async () => {
        throwIfEnded(client, signal);
        return this.#create(late.signal, signal ? await this.#grant(signal) : undefined);
      });
      // No `await` may come before `cancelCleanup`: a job must not run after `close` withdrew its claim.
      throwIfEnded(client, signal);
    } catch (error) {
      const withdrawal = this.#mayExist ? client.txn().when(isOwn).do(removal).commit() : Promise.resolve();
      await this.#cleanUp(late.signal, withdrawal.finally(cancelCleanup));
      throw error;
    } finally {
      late[Symbol.dispose]();
    }
    cancelCleanup();
    this.#unused.delete(own?.lease ?? 0n);
    await this.#cleanUp(signal);
    return own?.createRevision;
  }

  /** Creates the key, unless it exists. After `signal` is aborted, it keeps trying for one request timeout. */
  async record(signal: AbortSignal | undefined): Promise<void> {
    const client = this.#client;
    const late = new DelayedAbort(signal, client.connection.requestTimeoutMs);
    try {
      const cancelCleanup = this.#createAtClose();
      const attempt = () => this.#create(late.signal);
      // After a failure all leases stay, because the key may have any of them.
      const own = await retryThroughOutages(client, late.signal, attempt).finally(cancelCleanup);
      this.#unused.delete(own?.lease ?? 0n);
      await this.#cleanUp(late.signal);
    } finally {
      late[Symbol.dispose]();
    }
  }

  /**
   * The lease of a claim that can be cancelled. Once it is revoked, a delayed claim is refused; a put with a TTL would
   * grant it again. Undefined if the key is permanent.
   */
  async #grant(signal: AbortSignal): Promise<bigint | undefined> {
    if (!Number.isFinite(this.#keepSeconds)) return undefined;
    const { id } = await requestLease(this.#client.connection, { ttlSeconds: this.#keepSeconds, signal });
    this.#unused.add(id);
    return id;
  }

  /** Resolves with the key if this attempt or an earlier one has created it. */
  async #create(signal: AbortSignal | undefined, granted?: bigint): Promise<KeyValue | undefined> {
    const { when, do: put, leases } = this.#creation(granted);
    const read = op.get(this.#key);
    const txn = this.#client
      .txn()
      .when(...when)
      .do(...put, read)
      .otherwise(read);
    this.#mayExist = true;
    for (const { id } of leases) this.#unused.add(id);
    const { responses } = await commitExpiring(this.#client.connection, txn, { leases, signal });
    for (const { id } of leases) this.#unused.delete(id);
    const kv = responses.find((response) => response.type === "get")?.kvs[0];
    return kv?.text === this.#token ? kv : undefined;
  }

  /** Makes `client.close()` send a last attempt, until the returned function is called. */
  #createAtClose(): () => void {
    const { connection } = this.#client;
    const { leases, ...parts } = this.#creation();
    // No answer is awaited, so this can't depend on whether the cluster grants the lease by itself.
    const cancels = leases.map(({ id, ttlSeconds }) =>
      connection.atClose(Lease.method.leaseGrant, { ID: id, TTL: BigInt(ttlSeconds) }),
    );
    cancels.push(connection.atClose(KV.method.txn, toTxnRequest(parts)));
    return () => {
      for (const cancel of cancels) cancel();
    };
  }

  #creation(granted?: bigint) {
    const [key, token] = [this.#key, this.#token];
    const needsLease = granted === undefined && Number.isFinite(this.#keepSeconds);
    const leases = needsLease ? [newKeyLease(this.#client.connection, this.#keepSeconds)] : [];
    const put = leases[0] ? expiringPut(key, token, leases[0]) : op.put(key, token, { lease: granted });
    return { when: [compare.createRevision(key, "=", 0)], do: [put], leases };
  }

  /** Revokes the unused leases. That also deletes a key that such an attempt has created. */
  async #cleanUp(signal: AbortSignal | undefined, withdrawal?: Promise<unknown>): Promise<void> {
    const done = Promise.allSettled([withdrawal, ...[...this.#unused].map((id) => this.#client.revokeLease(id))]);
    await within(done, { timeMs: performance.now() + CLEANUP_MS, signals: [signal] });
  }
}
