// v3lockpb.Lock: the oldest key under a lock's name holds the lock.

import { RpcError } from "../../../protocol/etcd/index.ts";
import { Lock } from "../../../protocol/etcd/proto/index.ts";
import { checkDeleteRange } from "../../mvcc/index.ts";
import type { ApiHost } from "../host.ts";
import type { Member } from "../member.ts";
import { type BoundMethod, bind, type Call } from "../service.ts";
import { execute } from "./execute.ts";
import { headerOf } from "./headers.ts";
import { refusalError } from "./refusals.ts";
import {
  dequeue,
  enqueue,
  ensureLease,
  findKey,
  prefixOfName,
  waitForPredecessors,
  withUnknownCode,
} from "./wait-queue.ts";

export function lockService(member: Member, host: ApiHost): readonly BoundMethod[] {
  return bind(Lock, {
    async lock({ name, lease }, call) {
      const { key, revision } = await withUnknownCode(acquire(member, host, { name, lease }, call));
      return { header: headerOf(member, revision), key };
    },
    async unlock({ key }, call) {
      const refused = checkDeleteRange({ key });
      if (refused !== undefined) throw new RpcError("unknown", refusalError(refused).message);
      const { revision } = await execute(member, { type: "delete-range", request: { key } }, call);
      return { header: headerOf(member, revision) };
    },
  });
}

/** Resolves with the key that holds the lock, and the revision at which it acquired it. */
async function acquire(
  member: Member,
  host: ApiHost,
  { name, lease: requestedLease }: { readonly name: Uint8Array; readonly lease: bigint },
  call: Call,
): Promise<{ readonly key: Uint8Array; readonly revision: number }> {
  const prefix = prefixOfName(name);
  const lease = await ensureLease(member, host, requestedLease, call);
  const entry = await enqueue(member, { prefix, lease, value: new Uint8Array(0) }, call);
  const { key, createRevision, valueBefore } = entry;
  try {
    if (findKey(member, { prefix, order: "oldest" }, call)?.createRevision === createRevision) return entry;
  } catch (error) {
    // The client lacks read permission for the prefix. Keep a key from an earlier call, which may hold the lock.
    if (valueBefore === undefined) await dequeue(member, entry, call);
    throw error;
  }
  await waitForPredecessors(member, { prefix, entry, what: "mutex" }, call);
  return { key, revision: member.watchable.store.revision };
}
