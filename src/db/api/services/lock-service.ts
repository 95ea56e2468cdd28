// v3lockpb.Lock: the oldest key under a lock's name holds the lock.

import { RpcError } from "../../../protocol/etcd/index.ts";
import { Lock } from "../../../protocol/etcd/proto/index.ts";
import { checkDeleteRange } from "../../mvcc/index.ts";
import type { ApiHost } from "../host.ts";
import type { Member } from "../member.ts";
import { type BoundMethod, bind } from "../service.ts";
import { execute } from "./execute.ts";
import { headerOf } from "./headers.ts";
import { refusalError } from "./refusals.ts";
import { ensureLease, prefixOfName, type WaitQueues, withUnknownCode } from "./wait-queue.ts";

export function lockService(member: Member, host: ApiHost, queues: WaitQueues): readonly BoundMethod[] {
  return bind(Lock, {
    async lock({ name, lease: requestedLease }, call) {
      const lease = await withUnknownCode(ensureLease(member, host, requestedLease, call));
      const { key, revision, hasWaited } = await withUnknownCode(
        queues.acquire({ prefix: prefixOfName(name), lease, what: "mutex" }, call),
      );
      return { header: headerOf(member, hasWaited ? member.watchable.store.revision : revision), key };
    },
    async unlock({ key }, call) {
      const refused = checkDeleteRange({ key });
      if (refused !== undefined) throw new RpcError("unknown", refusalError(refused).message);
      const { revision } = await execute(member, { type: "delete-range", request: { key } }, call);
      return { header: headerOf(member, revision) };
    },
  });
}
