// The key with which `once` marks a job: as claimed before it runs, or as finished afterwards.
//
// Problem: process 1 creates the key, and the response is lost. Processes 2 and 3 find the key, and skip the job. If 1
// gave up, or took the key for another's, the job would run nowhere. So the key's value is a random token: 1 repeats
// its transaction, and recognizes the token.
//
// A shutdown has opposite effects on the two marks. A claim is withdrawn, because its job won't run. A finished job is
// still recorded, because it would run again. The withdrawal revokes and bars the leases of the claim's attempts, so
// that one that arrives later is refused.
import { KV, Lease } from "../../protocol/etcd/proto/index.ts";
import { commitExpiring, expiringPut, type KeyLease, newKeyLease } from "../expiring-put.ts";
import type { KeyValue } from "../kv/key-value.ts";
import { compare, op, toTxnRequest } from "../kv/txn.ts";
import { revokeLease } from "../lease.ts";
import { performance } from "../real-time.ts";
import { DelayedAbort, within } from "../within.ts";
import type { RecipeClient } from "./recipe-client.ts";
import { retryThroughOutages, throwIfEnded } from "./retry.ts";

/** How long a caller waits for a cleanup, which then continues in the background. */
const CLEANUP_MS = 1000;

type LeaseKind = Pick<KeyLease, "isBarrable">;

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
        return this.#create(late.signal, { isBarrable: Boolean(signal) });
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

  /** Resolves with the key if this attempt or an earlier one has created it. */
  async #create(signal: AbortSignal | undefined, options?: LeaseKind): Promise<KeyValue | undefined> {
    const { when, do: put, leases } = this.#creation(options);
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
    const create = () => connection.atClose(KV.method.txn, toTxnRequest(parts));
    const cancels = [create()];
    // No answer is awaited, so a second attempt follows for a cluster that doesn't grant the lease by itself.
    for (const { id, ttlSeconds } of leases)
      cancels.push(connection.atClose(Lease.method.leaseGrant, { ID: id, TTL: BigInt(ttlSeconds) }), create());
    return () => {
      for (const cancel of cancels) cancel();
    };
  }

  #creation(options?: LeaseKind) {
    const [key, token] = [this.#key, this.#token];
    const needsLease = Number.isFinite(this.#keepSeconds);
    const leases = needsLease ? [{ ...newKeyLease(this.#client.connection, this.#keepSeconds), ...options }] : [];
    const put = leases[0] ? expiringPut(key, token, leases[0]) : op.put(key, token);
    return { when: [compare.createRevision(key, "=", 0)], do: [put], leases };
  }

  /** Revokes the unused leases. That also deletes a key that such an attempt has created. */
  async #cleanUp(signal: AbortSignal | undefined, withdrawal?: Promise<unknown>): Promise<void> {
    const revocations = [...this.#unused].map((id) => revokeLease(this.#client.connection, id, { bars: true }));
    const done = Promise.allSettled([withdrawal, ...revocations]);
    await within(done, { timeMs: performance.now() + CLEANUP_MS, signals: [signal] });
  }
}
