// The lease under which a command holds a lock or leads.

import { KeptLease } from "../../client/index.ts";
import { Lease } from "../../protocol/etcd/proto/index.ts";
import type { Session } from "./session.ts";

/** A new lease that is kept alive. */
export async function grantLease({ connection, write }: Session, ttlSeconds: number): Promise<KeptLease> {
  const askedMs = performance.now();
  const { ID, TTL } = await connection.unary(Lease.method.leaseGrant, { TTL: BigInt(ttlSeconds) }, write);
  return new KeptLease(connection, { id: ID, ttlSeconds: Number(TTL), askedMs });
}
