// Optimistic transactions, written as functions. etcd's Go client calls them software transactional memory.
//
// All reads of an attempt use one revision, and writes are buffered. The commit is one Txn, on the condition that no key that was read has
// changed. If one has, the function runs again.
import { RpcError } from "../../protocol/etcd/index.ts";
import { checkLeniently, type Identified } from "../arguments.ts";
import type { Cancellable } from "../connection/connection.ts";
import { type Bytes, type KeyValue, toBytes, toMapKey, toText } from "../kv/key-value.ts";
import { checkKeyOptions, PUT_RULES, refuseTtl } from "../kv/options.ts";
import { compare, type Operation, op } from "../kv/txn.ts";
import { performance } from "../real-time.ts";
import { backOff } from "./conflict.ts";
import type { KvClient } from "./recipe-client.ts";

/** The argument of the function that `client.transaction` runs. */
export interface Transaction {
  /** The key's value, or undefined if it doesn't exist. All reads see one revision, plus this transaction's own writes. */
  get(key: Bytes): Promise<Uint8Array | undefined>;
  /** The same as text. */
  getText(key: Bytes): Promise<string | undefined>;
  /** Buffered until the function returns. */
  put(key: Bytes, value: Bytes, options?: { readonly lease?: bigint | undefined }): void;
  delete(key: Bytes): void;
}

/** The Transaction that the client provides. Its `put` also takes the lease itself, which a program's own implementation need not. */
export interface ClientTransaction extends Transaction {
  put(key: Bytes, value: Bytes, options?: { readonly lease?: Identified | undefined }): void;
}

/**
 * Runs `action` and commits its writes atomically. It runs again after a conflict, so it should have no other side effects. If the outcome
 * of the commit is unknown, rejects with IndeterminateError and doesn't retry.
 */
export async function transaction<T>(
  client: KvClient,
  action: (tx: ClientTransaction) => Promise<T> | T,
  { signal }: Cancellable,
): Promise<T> {
  for (let conflicts = 1; ; conflicts++) {
    const beganMs = performance.now();
    const attempt = new Attempt(client, signal);
    try {
      const result = await action(attempt);
      if (await attempt.commit()) return result;
    } catch (error) {
      if (!isCompacted(error)) throw error; // its revision was compacted: retry as after a conflict
    }
    await backOff(client, { conflicts, beganMs, signal });
  }
}

/** One run of the function. */
class Attempt implements ClientTransaction {
  readonly #client: KvClient;
  readonly #signal: AbortSignal | undefined;
  /** Both by `toMapKey`. */
  readonly #reads = new Map<string, { readonly key: Uint8Array; readonly kv: KeyValue | undefined }>();
  readonly #writes = new Map<string, { readonly value: Uint8Array | undefined; readonly operation: Operation }>();
  /** The revision of the first read, at which all others are made. */
  #revision = 0;

  constructor(client: KvClient, signal: AbortSignal | undefined) {
    this.#client = client;
    this.#signal = signal;
  }

  /** Options are only taken to warn of them: `prefix` must not go unnoticed. */
  async get(key: Bytes, options = {}): Promise<Uint8Array | undefined> {
    checkKeyOptions("tx.get", options, {});
    const name = toMapKey(key);
    const written = this.#writes.get(name);
    if (written !== undefined) return written.value;
    return (await this.#read(name, toBytes(key)))?.value;
  }

  async getText(key: Bytes, options = {}): Promise<string | undefined> {
    checkKeyOptions("tx.getText", options, {});
    const value = await this.get(key);
    return value && toText(value);
  }

  put(key: Bytes, value: Bytes, options: { readonly lease?: Identified | undefined } = {}): void {
    refuseTtl("tx.put", options);
    checkLeniently("tx.put", options, { lease: PUT_RULES.lease });
    const { lease } = options;
    this.#writes.set(toMapKey(key), { value: toBytes(value, "value"), operation: op.put(key, value, { lease }) });
  }

  delete(key: Bytes, options = {}): void {
    checkKeyOptions("tx.delete", options, {});
    this.#writes.set(toMapKey(key), { value: undefined, operation: op.delete(key) });
  }

  /** False if a key that was read has changed. */
  async commit(): Promise<boolean> {
    if (this.#writes.size === 0) return true; // all reads are of one revision
    const txn = this.#client.txn();
    // One by one: there may be more than a call takes as arguments.
    for (const { key, kv } of this.#reads.values()) txn.when(compare.modRevision(key, "=", kv?.modRevision ?? 0));
    for (const { operation } of this.#writes.values()) txn.do(operation);
    const { succeeded } = await txn.commit({ signal: this.#signal });
    return succeeded;
  }

  async #read(name: string, key: Uint8Array): Promise<KeyValue | undefined> {
    const known = this.#reads.get(name);
    if (known !== undefined) return known.kv;
    const { kvs, header } = await this.#client.get(key, { revision: this.#revision, signal: this.#signal });
    if (this.#revision === 0) this.#revision = header.revision;
    const [kv] = kvs;
    this.#reads.set(name, { key, kv });
    return kv;
  }
}

function isCompacted(error: unknown): boolean {
  return error instanceof RpcError && error.message === "etcdserver: mvcc: required revision has been compacted";
}
