// A FIFO wait queue under a key prefix, shared by locks and elections.
//
// Each client puts the key `name/<lease>`, and waits until all keys with a lower create revision are deleted. etcd's
// clientv3/concurrency and Keelson's client use the same keys, so their users share locks with these services.

import type { Steps } from "../../../base/index.ts";
import { type RpcCode, RpcError } from "../../../protocol/etcd/index.ts";
import { readAccessOf } from "../../auth/index.ts";
import type { StoredKeyValue } from "../../mvcc/index.ts";
import { requirePermission } from "../access/authorization.ts";
import type { Caller } from "../access/caller.ts";
import type { ApiHost } from "../host.ts";
import type { Member } from "../member.ts";
import { type Call, cancelledError } from "../service.ts";
import { grantLease } from "./lease-service.ts";
import { checkingPlace, keyText, prefixRangeEnd, QueueFront, readingOldest, type Waiter } from "./queue-front.ts";
import { type KeyUse, type QueuedKey, QueueKeys } from "./queue-keys.ts";
import { linearizeStore } from "./read-store.ts";

const SLASH = 0x2f;
/** The TTL of a lease that a service grants because the client has none. It isn't renewed. */
const IMPLICIT_LEASE_TTL_SECONDS = 60;
const CODES_MAPPED_TO_UNKNOWN: readonly RpcCode[] = [
  "not-found",
  "invalid-argument",
  "out-of-range",
  "resource-exhausted",
];

/** Returns the client's lease ID, or grants a new lease if that ID is 0. */
export async function ensureLease(
  member: Member,
  host: ApiHost,
  requestedLease: bigint,
  caller: Caller,
): Promise<bigint> {
  return requestedLease !== 0n
    ? requestedLease
    : (await grantLease(member, host, { id: 0n, ttlSeconds: IMPLICIT_LEASE_TTL_SECONDS }, caller)).id;
}

/**
 * Turns the errors in `CODES_MAPPED_TO_UNKNOWN` into UNKNOWN with the same text, as etcd's lock and election services
 * do.
 */
export async function withUnknownCode<Answer>(answer: Promise<Answer>): Promise<Answer> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof RpcError && CODES_MAPPED_TO_UNKNOWN.includes(error.code))
      throw new RpcError("unknown", error.message);
    throw error;
  }
}

/** `name/`: the prefix of all keys of a lock or an election. */
export function prefixOfName(name: Uint8Array): Uint8Array {
  return Buffer.concat([name, Buffer.of(SLASH)]);
}

/** `name/<lease in hexadecimal>`. A negative id is formatted as in Go. */
function queueKeyFor(prefix: Uint8Array, lease: bigint): Uint8Array {
  return Buffer.concat([prefix, Buffer.from(lease.toString(16))]);
}

interface Contender {
  readonly prefix: Uint8Array;
  readonly lease: bigint;
  /** A candidate's value. Undefined for a lock. */
  readonly value?: Uint8Array;
  /** The subject of error messages. */
  readonly what: "election" | "mutex";
}

/** The queues that calls on one member wait in. */
export class WaitQueues {
  private readonly member: Member;
  private readonly host: ApiHost;
  private readonly keys: QueueKeys;
  /** By `keyText` of the prefix. Only queues with waiters have an entry. */
  private readonly fronts = new Map<string, QueueFront>();

  constructor(member: Member, host: ApiHost) {
    this.member = member;
    this.host = host;
    this.keys = new QueueKeys(member, host);
  }

  /**
   * Joins the queue, and resolves when no key is older than the caller's. Rejects when the call is cancelled, and when
   * the lease has expired: another client may then lead, or hold the lock. For the key of a failed call, see
   * queue-keys.ts.
   */
  async acquire({ prefix, lease, value, what }: Contender, call: Call): Promise<QueuedKey & Pick<Waiter, "hasWaited">> {
    const { member, keys } = this;
    const use = keys.enter({ prefix, key: queueKeyFor(prefix, lease) });
    let isCancelled = false;
    call.onCancel(() => {
      isCancelled = true;
    });
    try {
      const entry = await keys.write(use, { lease, value }, call);
      this.requireReadable(prefix, call);
      const { hasWaited } = await this.wait(use, entry, call);
      // This member may not have applied the lease's revocation yet.
      if (hasWaited && !isCancelled) await linearizeStore(member);
      const isQueued = await this.host.scheduler.runTimeSliced(checkingPlace(member, entry));
      if (isCancelled) throw cancelledError();
      this.requireReadable(prefix, call);
      if (!isQueued) throw new RpcError("unknown", `${what}: session is expired`);
      use.grantedRevision = entry.createRevision;
      return { ...entry, hasWaited };
    } finally {
      await keys.leave(use);
    }
  }

  /** Returns the oldest key under `prefix` in this member's store, and the revision at which it was read. */
  async findOldest(prefix: Uint8Array, call: Call): Promise<Oldest> {
    return await this.host.scheduler.runTimeSliced(this.findingOldest(prefix, call), call);
  }

  /** Stops the background work. */
  close(): void {
    this.keys.close();
  }

  private *findingOldest(prefix: Uint8Array, caller: Caller): Steps<Oldest> {
    this.requireReadable(prefix, caller);
    const { kvs, revision } = yield* readingOldest(this.member, { prefix, limit: 1, keysOnly: false });
    this.requireReadable(prefix, caller); // the search may have started again in a newer store
    return { kv: kvs[0], revision };
  }

  /** Resolves when `place` is the oldest or is gone, or when the call is cancelled. */
  private wait(use: KeyUse, place: QueuedKey, call: Call): Promise<Waiter> {
    const { prefix } = use;
    const { scheduler } = this.host;
    const front = this.fronts.getOrInsertComputed(
      keyText(prefix),
      (name) => new QueueFront(this.member, { scheduler, prefix, onEmpty: () => this.fronts.delete(name) }),
    );
    return new Promise((resolve, reject) => {
      const wake = (error?: unknown): void => {
        use.oldest = front.oldest;
        if (error === undefined) resolve(waiter);
        else reject(error);
      };
      const waiter = { place, wake, hasWaited: false };
      front.add(waiter);
      call.onCancel(() => front.wake(waiter));
    });
  }

  private requireReadable(prefix: Uint8Array, caller: Caller): void {
    requirePermission(this.member, caller, readAccessOf({ key: prefix, rangeEnd: prefixRangeEnd(prefix) }));
  }
}

interface Oldest {
  readonly kv: StoredKeyValue | undefined;
  readonly revision: number;
}
