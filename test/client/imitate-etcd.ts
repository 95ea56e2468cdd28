// Makes a member ignore Keelson's extensions to the API, so that a client falls back to what it does on etcd.
import type { TestContext } from "node:test";
import { RpcError } from "../../src/client/index.ts";
import type { Member } from "../../src/db/api/index.ts";
import type { RequestOp } from "../../src/db/mvcc/index.ts";
import type { MemberCommand } from "../../src/db/replica/index.ts";

/** The two kinds of server that a client distinguishes. */
export const SERVERS = ["Keelson", "etcd"] as const;

/** Returns a function that ends the imitation. */
export function imitateEtcd(t: TestContext, member: Member): () => void {
  const execute = member.execute.bind(member);
  const { mock } = t.mock.method(member, "execute", (...args: Parameters<typeof execute>) => {
    if (args[0].type === "increment") return Promise.reject(new RpcError("unimplemented", "unknown service"));
    removeLeaseGrants(args[0]);
    return execute(...args);
  });
  return () => mock.restore();
}

function removeLeaseGrants(op: MemberCommand | RequestOp): void {
  if (op.type === "txn") for (const inner of [...op.request.success, ...op.request.failure]) removeLeaseGrants(inner);
  if (op.type !== "put") return;
  for (const field of ["ttlSeconds", "grantSeconds", "replacesLease"]) Reflect.deleteProperty(op.request, field);
}
