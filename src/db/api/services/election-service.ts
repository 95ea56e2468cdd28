// v3electionpb.Election: the leader owns the oldest key under the election's name, and proclaims the value of that key.

import { RpcError } from "../../../protocol/etcd/index.ts";
import { Election, type LeaderKey } from "../../../protocol/etcd/proto/index.ts";
import { checkPut, type RequestOp } from "../../mvcc/index.ts";
import type { Caller } from "../access/caller.ts";
import type { ApiHost } from "../host.ts";
import type { Member } from "../member.ts";
import { type BoundMethod, bind } from "../service.ts";
import { execute, type ResultOf } from "./execute.ts";
import { headerOf } from "./headers.ts";
import { keyValueMessage } from "./kv/kv-messages.ts";
import { findLeader, observeElection } from "./observe-election.ts";
import { createdAt } from "./queue-keys.ts";
import { linearizeStore } from "./read-store.ts";
import { throwIfRefused } from "./refusals.ts";
import { ensureLease, prefixOfName, type WaitQueues, withUnknownCode } from "./wait-queue.ts";

export function electionService(member: Member, host: ApiHost, queues: WaitQueues): readonly BoundMethod[] {
  return bind(Election, {
    async campaign({ name, lease: requestedLease, value }, call) {
      const lease = await withUnknownCode(ensureLease(member, host, requestedLease, call));
      const entry = await withUnknownCode(
        queues.acquire({ prefix: prefixOfName(name), lease, value, what: "election" }, call),
      );
      const leader = { name, key: entry.key, rev: BigInt(entry.createRevision), lease };
      return { header: headerOf(member, entry.revision), leader };
    },
    async proclaim({ leader, value }, call) {
      const { key, rev, lease: leaderLease } = requireLeaderKey(leader);
      const lease = await withUnknownCode(ensureLease(member, host, leaderLease, call));
      const { revision } = await withUnknownCode(proclaim(member, { leader: { key, rev, lease }, value }, call));
      return { header: headerOf(member, revision) };
    },
    async leader({ name }, call) {
      await linearizeStore(member);
      const { kv, revision } = await findLeader(queues, prefixOfName(name), call);
      if (kv === undefined) throw new RpcError("unknown", "election: no leader");
      return { header: headerOf(member, revision), kv: keyValueMessage(kv) };
    },
    observe: ({ name }, responses, call) =>
      observeElection(member, { queues, prefix: prefixOfName(name), responses, call }),
    async resign({ leader }, call) {
      const { key, rev } = requireLeaderKey(leader);
      const { revision } = await executeIfQueued(
        member,
        { key, rev },
        { type: "delete-range", request: { key } },
        call,
      );
      return { header: headerOf(member, revision) };
    },
  });
}

function requireLeaderKey(leader: LeaderKey | undefined): LeaderKey {
  if (leader === undefined) throw new RpcError("unknown", '"leader" field must be provided');
  return leader;
}

/** Executes `operation` if the key was created at revision `rev`. */
function executeIfQueued(
  member: Member,
  { key, rev }: Pick<LeaderKey, "key" | "rev">,
  operation: RequestOp,
  caller: Caller,
): Promise<ResultOf<"txn">> {
  const request = { compare: [createdAt({ key, createRevision: Number(rev) })], success: [operation], failure: [] };
  return execute(member, { type: "txn", request }, caller);
}

async function proclaim(
  member: Member,
  {
    leader: { key, rev, lease },
    value,
  }: { readonly leader: Pick<LeaderKey, "key" | "rev" | "lease">; readonly value: Uint8Array },
  caller: Caller,
): Promise<ResultOf<"txn">> {
  const put = { type: "put" as const, request: { key, value, lease } };
  throwIfRefused(checkPut(put.request));
  const result = await executeIfQueued(member, { key, rev }, put, caller);
  if (!result.succeeded) throw new RpcError("unknown", "election: not leader");
  return result;
}
