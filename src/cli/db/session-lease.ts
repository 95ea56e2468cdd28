// The lease under which a command holds a lock or leads.

import { KeptLease } from "../../client/index.ts";
import { Lease } from "../../protocol/etcd/proto/index.ts";
import type { Session } from "./session.ts";

/** Grants a lease, and keeps it alive. */
export async function grantSessionLease({ connection, write }: Session, ttlSeconds: number): Promise<KeptLease> {
  const askedMs = performance.now();
  const { ID, TTL } = await connection.unary(Lease.method.leaseGrant, { TTL: BigInt(ttlSeconds) }, write);
  return new KeptLease(connection, { id: ID, ttlSeconds: Number(TTL), askedMs });
}
