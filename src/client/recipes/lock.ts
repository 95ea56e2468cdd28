// A lock that at most one holder has, across processes and machines.
import { hostname } from "node:os";
import { RpcError } from "../../protocol/etcd/index.ts";
import type { Connection } from "../connection/connection.ts";
import { type Bytes, type Header, toText } from "../kv/key-value.ts";
import { type Comparison, compare } from "../kv/txn.ts";
import type { KeptLease } from "../lease.ts";
import { Watcher } from "../watch/watch.ts";
import { type Acquisition, acquire, firstInQueue, tryAcquire } from "./wait-queue.ts";

export interface LockOptions {
  /** How long the lock outlives its holder; 60 s. */
  readonly ttlSeconds?: number | undefined;
  /** Gives up waiting. */
  readonly signal?: AbortSignal | undefined;
}

/** Who holds a lock. */
export interface LockHolder {
  /** Host and process id, as the holder has written them; undefined: another client, which writes nothing or something else. */
  readonly holder: string | undefined;
  /** When it began to wait for the lock, by its own clock. */
  readonly since: Date | undefined;
  /** The revision of the lock: see `Lock.revision`. */
  readonly revision: number;
}

/** What a lock is acquired with. */
export interface LockSession {
  readonly name: Bytes;
  readonly lease: KeptLease;
  readonly signal?: AbortSignal | undefined;
}

/** A lock that is held until it is released or lost. */
export class Lock implements AsyncDisposable {
  /** The key that stands for it: there as long as it is held. */
  readonly key: string;
  /** Greater for each holder than for those before: send it along with what must not come late. */
  readonly revision: number;
  readonly header: Header;
  readonly #lease: KeptLease;
  readonly #watcher: Watcher;

  private constructor(connection: Connection, lease: KeptLease, { entry, header }: Acquisition) {
    this.#lease = lease;
    this.key = toText(entry.key);
    this.revision = entry.revision;
    this.header = header;
    this.#watcher = new Watcher(connection, entry.key, { startRevision: header.revision + 1, without: "puts" });
    this.#loseWithKey().catch(() => undefined); // the lease tells whatever the watch cannot
  }

  /** Waits for the lock; it is then held under `lease`, which the lock owns: it is revoked with it. */
  static async acquire(connection: Connection, session: LockSession): Promise<Lock> {
    return new Lock(
      connection,
      session.lease,
      await acquire(connection, { ...session, value: holderValue(connection) }),
    );
  }

  /** The lock if it is free; else undefined, and the lease is revoked. */
  static async tryAcquire(connection: Connection, session: LockSession): Promise<Lock | undefined> {
    const acquisition = await tryAcquire(connection, { ...session, value: holderValue(connection) });
    return acquisition && new Lock(connection, session.lease, acquisition);
  }

  /** Aborted when the lock is lost: stop at once, somebody else may hold it. */
  get lost(): AbortSignal {
    return this.#lease.lost;
  }

  /** Holds as long as the lock does: `client.txn().when(lock.held).do(...)` writes nothing after the lock was lost. */
  get held(): Comparison {
    return compare.createRevision(this.key, "=", this.revision);
  }

  async release({ signal }: { readonly signal?: AbortSignal | undefined } = {}): Promise<void> {
    this.#watcher.close();
    await this.#lease.revoke({ signal }); // the key goes with it
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }

  /** Somebody may delete the key, and with it the lock, though the lease lives on. */
  async #loseWithKey(): Promise<void> {
    for await (const { events } of this.#watcher) {
      if (events.length === 0) continue;
      this.#lease.lose(new RpcError("not-found", "the lock's key was deleted"));
      return;
    }
  }
}

/** Who holds the lock `name`; undefined: it is free. */
export async function lockHolder(
  connection: Connection,
  name: Bytes,
  { signal }: Pick<LockOptions, "signal">,
): Promise<LockHolder | undefined> {
  const first = await firstInQueue(connection, name, { signal });
  return first && { ...parseHolder(first.text), revision: first.createRevision };
}

/** The value of a lock's key. */
function holderValue({ holderName }: Connection): string {
  return JSON.stringify({ holder: holderName ?? `${hostname()}:${process.pid}`, since: new Date() });
}

function parseHolder(value: string): Pick<LockHolder, "holder" | "since"> {
  try {
    const { holder, since } = JSON.parse(value);
    return { holder: String(holder), since: new Date(since) };
  } catch {
    return { holder: undefined, since: undefined };
  }
}
