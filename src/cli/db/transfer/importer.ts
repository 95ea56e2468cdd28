// An import in two phases: compare every key with the cluster, then write the keys that differ.
import { assert } from "../../../base/index.ts";
import { compare, IndeterminateError, op, type TxnResult } from "../../../client/index.ts";
import { type ClusterConnection, errorNameOf, Txn } from "../../../client/internal/index.ts";
import { requestBytesOf, sendInBatches } from "./batches.ts";
import { describeEntry, type Entry, formatKeyCount } from "./key-file.ts";

/** Numbers of keys. Each key of the input is in exactly one category. */
type ImportCounts = Record<"created" | "updated" | "unchanged" | "leasedInInput" | "leasedInTarget", number> & {
  /** Present only if overwriting is disabled: keys that have a different value, or were created during the import. */
  existing?: number;
};

/** Call `plan`, then `write`. Both reject with RpcError, or with the reason of `signal`. */
export class Importer {
  /** The keys to write, in input order. A key that `write` has to skip is removed. */
  readonly changes = new Map<Entry, "create" | "update">();
  readonly #connection: ClusterConnection;
  readonly #entries: readonly Entry[];
  readonly #signal: AbortSignal;
  readonly #overwrite: boolean;
  readonly #skipped = { unchanged: 0, existing: 0, leasedInInput: 0, leasedInTarget: 0 };
  #written = 0;
  #lastWritten: Entry | undefined;
  /** The request that is in flight or has failed. */
  #request: { readonly batch: readonly Entry[]; readonly isWrite: boolean } | undefined;

  /** With `overwrite: false`, the import only creates missing keys. */
  constructor(
    connection: ClusterConnection,
    entries: readonly Entry[],
    signal: AbortSignal,
    { overwrite = true } = {},
  ) {
    this.#connection = connection;
    this.#entries = entries;
    this.#signal = signal;
    this.#overwrite = overwrite;
  }

  /** Finds the changes without writing. Reads no ranges, because they could include keys that the user cannot read. */
  async plan(): Promise<void> {
    const permanent = this.#entries.filter(({ hasLease }) => !hasLease);
    this.#skipped.leasedInInput = this.#entries.length - permanent.length;
    await sendInBatches(permanent, async (batch) => {
      const txn = new Txn(this.#connection, { do: batch.map(({ key }) => op.get(key)) });
      const { responses } = await this.#commit(txn, batch, { isWrite: false });
      for (const [index, entry] of batch.entries()) {
        const response = responses[index];
        assert(response?.type === "get", "each get has a response");
        const [current] = response.kvs;
        if (current === undefined) this.changes.set(entry, "create");
        else if (current.lease !== 0n) this.#skipped.leasedInTarget++;
        else if (entry.value.equals(current.value)) this.#skipped.unchanged++;
        else if (this.#overwrite) this.changes.set(entry, "update");
        else this.#skipped.existing++;
      }
    });
  }

  /** Writes the changes in input order. */
  async write(): Promise<void> {
    const entries = [...this.changes.keys()];
    if (entries.length > 1) await this.#checkLargest(entries);
    await sendInBatches(entries, (batch) => this.#writeBatch(batch));
  }

  /** Counts the planned changes after `plan`, and the actual changes after `write`. */
  counts(): ImportCounts {
    const created = [...this.changes.values()].filter((action) => action === "create").length;
    const { existing, ...skipped } = this.#skipped;
    const counts = { created, updated: this.changes.size - created, ...skipped };
    return this.#overwrite ? counts : { ...counts, existing };
  }

  /** Describes the progress in one line. */
  progress(): string {
    const { unchanged, existing, leasedInInput, leasedInTarget } = this.#skipped;
    const compared = this.changes.size + unchanged + existing + leasedInInput + leasedInTarget;
    if (compared < this.#entries.length) return `Compared ${compared} of ${formatKeyCount(this.#entries.length)}`;
    return `Wrote ${this.#written} of ${formatKeyCount(this.changes.size)}`;
  }

  /** Describes what was written before `error` stopped the import, and which request failed. */
  describeFailure(error: unknown): string {
    const last = this.#lastWritten === undefined ? "" : `, up to ${describeEntry(this.#lastWritten)}`;
    const written = `The import stopped with ${formatKeyCount(this.#written)} written${last}.`;
    if (this.#request === undefined) return written;
    const { batch, isWrite } = this.#request;
    if (!isWrite) return `${written} It was checking ${describeBatch(batch)}.`;
    // etcd may apply the write that exceeds its quota, and still return an error.
    const isIndeterminate = error instanceof IndeterminateError || errorNameOf(error) === "no-space";
    const outcome = isIndeterminate ? "is indeterminate, and may or may not have been written" : "was not written";
    return `${written} The next batch ${outcome}: ${describeBatch(batch)}.`;
  }

  /** Sends the largest put under a condition that never holds, so that an oversized value fails before any write. */
  async #checkLargest(entries: readonly Entry[]): Promise<void> {
    const largest = entries.reduce((a, b) => (requestBytesOf(b) > requestBytesOf(a) ? b : a));
    const { key, value } = largest;
    const txn = new Txn(this.#connection, { when: [compare.version(key, "<", 0)], do: [op.put(key, value)] });
    await this.#commit(txn, [largest], { isWrite: false });
  }

  /**
   * Since `plan`, a key may have gained a lease, which a put would detach, or may have been created, which matters if
   * overwriting is disabled. The transaction then fails, and such keys are found by bisection and skipped.
   */
  async #writeBatch(batch: readonly Entry[]): Promise<void> {
    const txn = new Txn(this.#connection, {
      when: batch.map(({ key }) => (this.#overwrite ? compare.lease(key, "=", 0n) : compare.version(key, "=", 0))),
      do: batch.map(({ key, value }) => op.put(key, value)),
    });
    const { succeeded } = await this.#commit(txn, batch, { isWrite: true });
    if (succeeded) {
      this.#written += batch.length;
      this.#lastWritten = batch.at(-1);
    } else if (batch.length === 1) {
      for (const entry of batch) this.changes.delete(entry);
      if (this.#overwrite) this.#skipped.leasedInTarget++;
      else this.#skipped.existing++;
    } else {
      const middle = Math.ceil(batch.length / 2);
      await this.#writeBatch(batch.slice(0, middle));
      await this.#writeBatch(batch.slice(middle));
    }
  }

  async #commit(txn: Txn, batch: readonly Entry[], { isWrite }: { readonly isWrite: boolean }): Promise<TxnResult> {
    this.#signal.throwIfAborted();
    this.#request = { batch, isWrite };
    // Cancelling a write would make its outcome unknown, so an interruption waits for the response.
    const result = await txn.commit({ signal: isWrite ? undefined : this.#signal });
    this.#request = undefined;
    return result;
  }
}

function describeBatch(batch: readonly Entry[]): string {
  const [first, last] = [batch[0], batch.at(-1)];
  assert(first !== undefined && last !== undefined, "a batch is not empty");
  if (first === last) return `the key ${describeEntry(first)}`;
  return `${batch.length} keys from ${describeEntry(first)} to ${describeEntry(last)}`;
}
