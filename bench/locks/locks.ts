// The common lock interface that lets both libraries run the same workload.

export interface Locks {
  /** Waits for the lock. The library renews it until it is released. */
  lock(name: string, ttlSeconds: number): Promise<HeldLock>;
  /** Returns undefined if the lock is already held. */
  tryLock(name: string, ttlSeconds: number): Promise<HeldLock | undefined>;
  get(key: string): Promise<string | undefined>;
  put(key: string, value: string): Promise<void>;
}

export interface HeldLock {
  /** Whether the library has signalled the loss of the lock. */
  isLost(): boolean;
  /** A put that the server applies only if this lock is still held. */
  putGuarded(key: string, value: string): Promise<void>;
  release(): Promise<void>;
}

export type Library = "keelson" | "redlock";
