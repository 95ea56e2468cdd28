// A memory limit for opening a store. Without it, Node or the kernel would kill the process without naming the cause.

import type { Steps } from "../../../base/index.ts";
import { type Engine, Store, type StoreThresholds } from "../../mvcc/index.ts";

const MIB = 1024 * 1024;

/** The keys of a store need more memory than the process has. */
export class StoreTooLargeError extends Error {
  /** An upper bound for the memory that the store needs. */
  readonly memoryBytes: number;

  constructor({ memoryBytes, capacityBytes }: { readonly memoryBytes: number; readonly capacityBytes: number }) {
    const needed = Math.ceil(memoryBytes / MIB);
    const capacity = Math.floor(capacityBytes / MIB);
    super(`the keys of the store take up to ${needed} MiB of memory, but this process has ${capacity} MiB for them`);
    this.memoryBytes = memoryBytes;
  }
}

/**
 * Opens the store in `engine`, in steps. Throws StoreTooLargeError if its keys need more than `capacityBytes` of
 * memory. Errors from Store.opening are passed on.
 */
export function* openingStore(
  engine: Engine,
  capacityBytes = Number.POSITIVE_INFINITY,
  thresholds?: StoreThresholds,
): Steps<Store> {
  // For a store that does not fit, Store.opening returns only the amount of memory that it would need.
  const storeOrSize = yield* Store.opening(engine, capacityBytes, thresholds);
  if (storeOrSize instanceof Store) return storeOrSize;
  throw new StoreTooLargeError({ memoryBytes: storeOrSize.memoryBytes, capacityBytes });
}
