// v3electionpb.Election: the leader owns the oldest key under the election's name, and proclaims the value of that key.

import { RpcError } from "../../../protocol/etcd/index.ts";
import { Election, type LeaderKey } from "../../../protocol/etcd/proto/index.ts";
import { checkPut } from "../../mvcc/index.ts";
import type { Caller } from "../access/caller.ts";
import type { ApiHost } from "../host.ts";
import type { Member } from "../member.ts";
import { type BoundMethod, bind, type Call } from "../service.ts";
import type { ResultOf } from "./execute.ts";
import { headerOf } from "./headers.ts";
import { keyValueMessage } from "./kv/kv-messages.ts";
import { observeElection } from "./observe-election.ts";
import { throwIfRefused } from "./refusals.ts";
import {
  dequeue,
  enqueue,
  ensureLease,
  findOldest,
  prefixOfName,
  type QueuedKey,
  txnIfCreatedAt,
  waitForPredecessors,
  withUnknownCode,
} from "./wait-queue.ts";

export function electionService(member: Member, host: ApiHost): readonly BoundMethod[] {
  return bind(Election, {
    async campaign({ name, lease: requestedLease, value }, call) {
      const lease = await withUnknownCode(ensureLease(member, host, requestedLease, call));
      const entry = await withUnknownCode(
        campaignUntilElected(member, { prefix: prefixOfName(name), lease, value }, call),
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
      const kv = await findOldest(member, prefixOfName(name), call);
      if (kv === undefined) throw new RpcError("unknown", "election: no leader");
      return { header: headerOf(member), kv: keyValueMessage(kv) };
    },
    observe: ({ name }, responses, call) => observeElection(member, { prefix: prefixOfName(name), responses, call }),
    async resign({ leader }, call) {
      const { key, rev } = requireLeaderKey(leader);
      const { revision } = await dequeue(member, { key, createRevision: Number(rev) }, call);
      return { header: headerOf(member, revision) };
    },
  });
}

function requireLeaderKey(leader: LeaderKey | undefined): LeaderKey {
  if (leader === undefined) throw new RpcError("unknown", '"leader" field must be provided');
  return leader;
}

/** Resolves when the candidate's key is the oldest. */
async function campaignUntilElected(
  member: Member,
  { prefix, lease, value }: { readonly prefix: Uint8Array; readonly lease: bigint; readonly value: Uint8Array },
  call: Call,
): Promise<QueuedKey> {
  const entry = await enqueue(member, { prefix, lease, value }, call);
  const { key, createRevision, valueBefore } = entry;
  if (valueBefore !== undefined && Buffer.compare(valueBefore, value) !== 0) {
    try {
      await proclaim(member, { leader: { key, rev: BigInt(createRevision), lease }, value }, call);
    } catch (error) {
      await dequeue(member, entry, call);
      throw error;
    }
  }
  await waitForPredecessors(member, { prefix, entry, what: "election" }, call);
  return entry;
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
  const result = await txnIfCreatedAt(member, { key, revision: Number(rev) }, { success: [put] }, caller);
  if (!result.succeeded) throw new RpcError("unknown", "election: not leader");
  return result;
}
