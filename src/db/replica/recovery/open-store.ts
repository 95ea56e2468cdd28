// A memory limit for opening a store. Without it, Node or the kernel would kill the process without naming the cause.

import type { Steps } from "../../../base/index.ts";
import { type Engine, Store } from "../../mvcc/index.ts";

const MIB = 1024 * 1024;

/** The keys of a store need more memory than the process has. */
export class StoreTooLargeError extends Error {
  /** The store's `memoryBytes` are at most this. */
  readonly memoryBytes: number;

  constructor({ memoryBytes, capacityBytes }: { readonly memoryBytes: number; readonly capacityBytes: number }) {
    const [needed, capacity] = [Math.ceil(memoryBytes / MIB), Math.floor(capacityBytes / MIB)];
    super(`the keys of the store take up to ${needed} MiB of memory, but this process has ${capacity} MiB for them`);
    this.memoryBytes = memoryBytes;
  }
}

/** Throws StoreTooLargeError, and what Store.opening throws. */
export function* openingStore(engine: Engine, capacityBytes = Number.POSITIVE_INFINITY): Steps<Store> {
  const store = yield* Store.opening(engine, capacityBytes);
  if (store instanceof Store) return store;
  throw new StoreTooLargeError({ ...store, capacityBytes });
}
