// Transactions as functions: read, decide, write; run again when somebody else has changed what was read. etcd's Go client calls this software
// transactional memory.
import { RpcError } from "../../protocol/etcd/index.ts";
import type { Connection } from "../connection/connection.ts";
import { commitTxn, range } from "../kv/index.ts";
import { type Bytes, type KeyValue, toBytes, toText } from "../kv/key-value.ts";
import { toRangeRequest } from "../kv/options.ts";
import { type Comparison, compare, type Operation, op, toTxnRequest } from "../kv/txn.ts";
import { performance } from "../real-time.ts";
import { backOff } from "./conflict.ts";

/** What a function given to `client.transaction` works with. */
export interface Transaction {
  /** The key's value, at one revision for all reads, or as this transaction has written it; undefined: it does not exist. */
  get(key: Bytes): Promise<Uint8Array | undefined>;
  /** The same as text. */
  getText(key: Bytes): Promise<string | undefined>;
  /** Written when the function has returned. */
  put(key: Bytes, value: Bytes, options?: { readonly lease?: bigint | undefined }): void;
  delete(key: Bytes): void;
}

/**
 * Runs `action` and commits what it wrote, all or nothing, if nothing that it read has changed meanwhile; else runs it again. So it should do nothing
 * but read and write through its argument. Rejects with IndeterminateError when the outcome of the commit is unknown; it is not run again then.
 */
export async function transaction<T>(
  connection: Connection,
  action: (tx: Transaction) => Promise<T> | T,
  { signal }: { readonly signal?: AbortSignal | undefined },
): Promise<T> {
  for (let conflicts = 1; ; conflicts++) {
    const beganMs = performance.now();
    const attempt = new Attempt(connection, signal);
    try {
      const result = await action(attempt);
      if (await attempt.commit()) return result;
    } catch (error) {
      if (!isCompacted(error)) throw error; // its revision is gone: as good as a conflict
    }
    await backOff(connection, { conflicts, beganMs, signal });
  }
}

/** One run of the function. */
class Attempt implements Transaction {
  readonly #connection: Connection;
  readonly #signal: AbortSignal | undefined;
  /** By the key's text in latin1, which tells any two keys apart. */
  readonly #reads = new Map<string, { readonly key: Uint8Array; readonly kv: KeyValue | undefined }>();
  readonly #writes = new Map<string, { readonly value: Uint8Array | undefined; readonly operation: Operation }>();
  /** That of the first read; all others are made at it. */
  #revision = 0;

  constructor(connection: Connection, signal: AbortSignal | undefined) {
    this.#connection = connection;
    this.#signal = signal;
  }

  async get(key: Bytes): Promise<Uint8Array | undefined> {
    const name = nameOf(key);
    const written = this.#writes.get(name);
    if (written !== undefined) return written.value;
    return (await this.#read(name, toBytes(key)))?.value;
  }

  async getText(key: Bytes): Promise<string | undefined> {
    const value = await this.get(key);
    return value && toText(value);
  }

  put(key: Bytes, value: Bytes, { lease }: { readonly lease?: bigint | undefined } = {}): void {
    this.#writes.set(nameOf(key), { value: toBytes(value), operation: op.put(key, value, { lease }) });
  }

  delete(key: Bytes): void {
    this.#writes.set(nameOf(key), { value: undefined, operation: op.delete(key) });
  }

  /** False: something that was read has changed. */
  async commit(): Promise<boolean> {
    if (this.#writes.size === 0) return true; // all reads are of one revision
    const request = toTxnRequest({
      when: this.#unchanged(),
      do: [...this.#writes.values()].map((write) => write.operation),
    });
    const { succeeded } = await commitTxn(this.#connection, request, { kind: "write", signal: this.#signal });
    return succeeded;
  }

  async #read(name: string, key: Uint8Array): Promise<KeyValue | undefined> {
    const known = this.#reads.get(name);
    if (known !== undefined) return known.kv;
    const request = toRangeRequest(key, { revision: this.#revision });
    const { kvs, header } = await range(this.#connection, request, { signal: this.#signal });
    if (this.#revision === 0) this.#revision = header.revision;
    const [kv] = kvs;
    this.#reads.set(name, { key, kv });
    return kv;
  }

  #unchanged(): Comparison[] {
    return [...this.#reads.values()].map(({ key, kv }) => compare.modRevision(key, "=", kv?.modRevision ?? 0));
  }
}

/** Tells any two keys apart. */
function nameOf(key: Bytes): string {
  return Buffer.from(toBytes(key)).toString("latin1");
}

function isCompacted(error: unknown): boolean {
  return error instanceof RpcError && error.message === "etcdserver: mvcc: required revision has been compacted";
}
