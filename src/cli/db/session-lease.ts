// The lease under which a command holds a lock or leads an election, from its grant to its revocation.
import { messageOf, printable } from "../../base/index.ts";
import { KeptLease, RpcError } from "../../client/index.ts";
import { writeStderr } from "../../platform/terminal/index.ts";
import { KV, Lease } from "../../protocol/etcd/proto/index.ts";
import { continueWhenOutputIsClosed } from "../closed-output.ts";
import { rangeRendering } from "./output/kv-renderings.ts";
import { CommandFailure, type Session, TERMINATING_SIGNALS, untilInterrupted, whenAborted } from "./session.ts";

interface LeasedResource<Held> {
  /** The name of the resource in messages. */
  readonly subject: "lock" | "leadership";
  readonly ttlSeconds: number;
  /** Waits in the queue. Must reject when `interrupted` is aborted. */
  acquire(lease: KeptLease, interrupted: AbortSignal): Promise<Held>;
  /** Runs while the lease is renewed. `ended` is aborted by a signal, or when the lease is `lost`. */
  hold(held: Held, ended: AbortSignal, lost: AbortSignal): Promise<void>;
}

/**
 * Grants a lease, calls `acquire` and `hold`, and revokes the lease, which deletes its key. Throws CommandFailure if a
 * signal arrives before `hold` starts, or if the lease is lost before `hold` returns.
 */
export async function holdWithLease<Held>(session: Session, resource: LeasedResource<Held>): Promise<void> {
  const { subject, ttlSeconds } = resource;
  const { signal, stop } = untilInterrupted(TERMINATING_SIGNALS);
  let lease: KeptLease | undefined;
  let isHeld = false;
  try {
    lease = await grantLease(session, ttlSeconds, signal);
    const held = await resource.acquire(lease, signal);
    signal.throwIfAborted();
    isHeld = true;
    if (!lease.lost.aborted) await resource.hold(held, AbortSignal.any([signal, lease.lost]), lease.lost);
    if (lease.lost.aborted) throw new CommandFailure(`lost the ${subject}: its lease could not be renewed in time`);
  } catch (error) {
    if (signal.aborted && !isHeld) throw new CommandFailure(`interrupted while waiting for the ${subject}`);
    throw error;
  } finally {
    if (lease !== undefined) await revokeOrWarn(lease, subject);
    stop();
  }
}

/** Prints the holder's key, and waits until `ended` is aborted. Returns early if standard output is a closed pipe. */
export async function printKeyAndWait(session: Session, key: string, ended: AbortSignal): Promise<void> {
  const outputClosed = continueWhenOutputIsClosed();
  await printKey(session, Buffer.from(key));
  await whenAborted(AbortSignal.any([ended, outputClosed]));
}

/** Prints a key and its value, as `get` does. */
export async function printKey({ connection, read, print }: Session, key: Uint8Array): Promise<void> {
  print(rangeRendering(await connection.unary(KV.method.range, { key }, read)));
}

async function grantLease({ connection, write }: Session, ttlSeconds: number, signal: AbortSignal): Promise<KeptLease> {
  const askedMs = performance.now();
  const request = { TTL: BigInt(ttlSeconds) };
  const { ID, TTL } = await connection.unary(Lease.method.leaseGrant, request, { ...write, signal });
  return new KeptLease(connection, { id: ID, ttlSeconds: Number(TTL), askedMs });
}

/** A failed revocation must not replace the command's outcome: renewals have stopped, so the lease expires. */
async function revokeOrWarn(lease: KeptLease, subject: string): Promise<void> {
  const wasLost = lease.lost.aborted;
  try {
    await lease.revoke();
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    if (wasLost) return;
    const outcome = `the key for the ${subject} may remain until its TTL of ${lease.ttlSeconds} s expires`;
    writeStderr(`keelson: warning: ${outcome}: ${printable(messageOf(error))}\n`);
  }
}
