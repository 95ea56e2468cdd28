// Helpers for reading the store: the wait before a linearizable read, and time-sliced reads that restart if a snapshot
// replaces the store.
import type { Steps } from "../../../base/index.ts";
import { RpcError } from "../../../protocol/etcd/index.ts";
import type { Refused, StoreReader } from "../../mvcc/index.ts";
import type { Member } from "../member.ts";
import type { Scheduler } from "../scheduler.ts";
import type { Call } from "../service.ts";

/**
 * Resolves when keys and leases may be read linearizably. Rejects with RpcError if that fails, or if this member has a
 * CORRUPT alarm, which means that its data differs from the majority's. An alarm with member ID 0 does not count. Reads
 * of users, members and alarms use `Member.linearize` instead, because the operator needs them for the repair.
 */
export async function linearizeStore(
  member: Pick<Member, "memberId" | "linearize"> & { readonly alarms: Pick<Member["alarms"], "list"> },
): Promise<void> {
  await member.linearize();
  if (member.alarms.list().some(({ type, memberId }) => type === "corrupt" && memberId === member.memberId))
    throw new RpcError("data-loss", "etcdserver: corrupt cluster");
}

/**
 * Reads the member's store in steps, and restarts if the member installs a snapshot meanwhile. A small read returns
 * without a promise.
 */
export function readStore<Answer extends object>(
  member: Member,
  scheduler: Scheduler,
  read: (store: StoreReader) => Steps<Answer | Refused>,
  call: Pick<Call, "onCancel">,
): Promise<Answer | Refused> | Answer | Refused {
  if (member.watchable.store.phase === "replaced")
    return waitForSettledStore(member, scheduler).then(() => readStore(member, scheduler, read, call));
  const answer = scheduler.runTimeSliced(read(member.watchable.store), call);
  if (!(answer instanceof Promise)) return answer;
  return answer.then((result) =>
    "refused" in result && result.refused === "store-replaced" ? readStore(member, scheduler, read, call) : result,
  );
}

/**
 * Waits until the store is not applying a command, writing a large commit or installing a snapshot. This is required
 * before reading rows directly from the storage engine.
 */
export async function waitForSettledStore({ watchable }: Member, scheduler: Scheduler): Promise<StoreReader> {
  while (watchable.store.phase !== "settled") await scheduler.nextTurn();
  return watchable.store;
}
