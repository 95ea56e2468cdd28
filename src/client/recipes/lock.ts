// A distributed lock: the first client in a wait queue holds it.
import { hostname } from "node:os";
import { RpcError } from "../../protocol/etcd/index.ts";
import { UNNEEDED } from "../abort.ts";
import { checkLeniently, checkOptions, checkValue, is, type OptionRules, signalOf } from "../arguments.ts";
import type { Cancellable, Connection } from "../connection/connection.ts";
import { type Bytes, type Header, toText } from "../kv/key-value.ts";
import type { Comparison } from "../kv/txn.ts";
import type { KeptLease } from "../lease.ts";
import { clearTimeout, setTimeout } from "../real-time.ts";
import type { Turn } from "./duty.ts";
import {
  type Acquisition,
  acquire,
  awaitRemoval,
  firstInQueue,
  isQueued,
  type QueueEntry,
  tryAcquire,
} from "./wait-queue.ts";

/** Most locks are released sooner, and need no watch. It starts at the lock's revision, so it misses nothing. */
const WATCH_AFTER_MS = 20;

export interface LockOptions {
  /** How long the lock outlives a holder that has crashed. Default: 60. */
  readonly ttlSeconds?: number | undefined;
  /** Cancels the wait; the call then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

export const LOCK_OPTIONS: OptionRules<LockOptions> = { ttlSeconds: is.seconds, signal: is.signal };

/** A function that runs while a lock is held. */
export type LockedAction<T> = (lock: Lock) => T | Promise<T>;

/** An argument of `lock` and `tryLock` after the name. They take options and a function in either order. */
export type LockArgument = LockOptions | LockedAction<unknown> | undefined;

/** The holder of a lock. */
export interface LockHolder {
  /** The holder's host name and process id. Undefined if it uses another client library, which writes no such value. */
  readonly holder: string | undefined;
  /** When it began to wait for the lock, by its own clock. */
  readonly since: Date | undefined;
  /** The revision of the lock: see `Lock.revision`. */
  readonly revision: number;
}

export interface LockSession {
  readonly name: Bytes;
  readonly lease: KeptLease;
  readonly signal?: AbortSignal | undefined;
}

/** A lock that is held until it is released or lost. */
export class Lock implements Turn, AsyncDisposable {
  /** The key that exists while the lock is held. */
  readonly key: string;
  /**
   * A fencing token: greater for each holder than for all earlier ones. Send it with writes to other systems, so that
   * they can reject stale ones.
   */
  readonly revision: number;
  readonly header: Header;
  /** The same as `lost`, under the name that `once`, `elect` and `fetch` use. */
  readonly signal: AbortSignal;
  readonly #lease: KeptLease;
  readonly #connection: Connection;
  readonly #entry: QueueEntry;
  #stopWatching: () => void;

  private constructor(connection: Connection, session: LockSession, acquisition: Acquisition) {
    const { entry, header } = acquisition;
    this.#lease = session.lease;
    this.#connection = connection;
    this.#entry = entry;
    this.key = toText(entry.key);
    this.revision = entry.revision;
    this.header = header;
    this.signal = session.lease.lost;
    const timer = setTimeout(() => this.#watch(acquisition), WATCH_AFTER_MS);
    this.#stopWatching = () => clearTimeout(timer);
  }

  /** @internal Waits for the lock. The lock owns the session's lease. */
  static async acquire(connection: Connection, session: LockSession): Promise<Lock> {
    return new Lock(connection, session, await acquire(connection, { ...session, value: holderValue(connection) }));
  }

  /** @internal Takes the lock if it is free. Otherwise revokes the lease, and resolves with undefined. */
  static async tryAcquire(connection: Connection, session: LockSession): Promise<Lock | undefined> {
    const acquisition = await tryAcquire(connection, { ...session, value: holderValue(connection) });
    return acquisition && new Lock(connection, session, acquisition);
  }

  /** Aborted when the lock is lost. Stop immediately: another client may hold it. */
  get lost(): AbortSignal {
    return this.#lease.lost;
  }

  /**
   * A condition that is true while the lock is held: `client.txn().when(lock.held).do(...)` writes nothing after a
   * loss.
   */
  get held(): Comparison {
    return isQueued(this.#entry);
  }

  /**
   * Releases the lock, and deletes all keys of its lease. A lock that is gone is no error.
   * @throws RpcError in an outage, or after a refusal.
   * @throws IndeterminateError if it may have ended. If it has not, it expires after its TTL.
   */
  async release(options: Cancellable = {}): Promise<void> {
    const signal = signalOf("lock.release", options);
    this.#stopWatching();
    await this.#lease.revoke({ signal }); // deletes the key, too
  }

  /**
   * Releases it.
   * @throws What `release` throws.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }

  /** Deleting the key ends the lock, even though the lease is still alive. */
  #watch(acquisition: Acquisition): void {
    if (this.#connection.ended.aborted) return;
    const released = new AbortController();
    this.#stopWatching = () => released.abort(UNNEEDED);
    awaitRemoval(this.#connection, acquisition, released.signal).then(
      () => this.#lease.lose(new RpcError("not-found", "the lock's key was deleted")),
      () => undefined, // if the watch is refused, the lease's expiry still reports a loss
    );
  }
}

/** Checks the arguments of `lock` and `tryLock`, and puts them in order. */
export function lockArguments(
  method: string,
  name: Bytes,
  [first, second]: readonly LockArgument[],
): { readonly options: LockOptions; readonly action: LockedAction<unknown> | undefined } {
  const last = Array.isArray(second) ? undefined : second; // `names.map(client.lock, client)` passes the array
  const [options = {}, action] = typeof first === "function" ? [last, first] : [first, last];
  checkValue(method, "the name", name, is.bytes);
  if (action === undefined) checkLeniently(method, options as LockOptions, LOCK_OPTIONS);
  else {
    checkOptions(method, options as LockOptions, LOCK_OPTIONS);
    checkValue(method, "the last argument", action, is.callback);
  }
  return { options: options as LockOptions, action: action as LockedAction<unknown> | undefined };
}

/**
 * Runs `action`, and releases the lock. A failed release doesn't hide the action's outcome: renewals have stopped, so
 * the lock expires.
 */
export async function whileHeld<T>(lock: Lock, action: LockedAction<T>): Promise<T> {
  try {
    return await action(lock);
  } finally {
    await lock.release().catch(() => undefined);
  }
}

/** The holder of the lock `name`. Undefined if it is free. */
export async function lockHolder(
  connection: Connection,
  name: Bytes,
  { signal }: Pick<LockOptions, "signal">,
): Promise<LockHolder | undefined> {
  const { kv: first } = await firstInQueue(connection, name, { signal });
  return first && { ...parseHolder(first.text), revision: first.createRevision };
}

/** The value of a lock's key. */
function holderValue({ holderName }: Connection): string {
  return JSON.stringify({ holder: holderName ?? `${hostname()}:${process.pid}`, since: new Date() });
}

function parseHolder(value: string): Pick<LockHolder, "holder" | "since"> {
  try {
    const { holder, since } = JSON.parse(value);
    const date = new Date(since ?? Number.NaN);
    return { holder: holder?.toString(), since: Number.isNaN(date.getTime()) ? undefined : date };
  } catch {
    return { holder: undefined, since: undefined };
  }
}
