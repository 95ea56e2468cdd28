// Helpers for reading the store: the wait before a linearizable read, and time-sliced reads that stay within the
// budget for clients.
import type { Steps } from "../../../base/index.ts";
import { RpcError } from "../../../protocol/etcd/index.ts";
import type { MemoryMeter, Refused, StoreReader } from "../../mvcc/index.ts";
import type { Member } from "../member.ts";
import type { Scheduler } from "../scheduler.ts";
import { type Call, Encoded, type ReservedMemory } from "../service.ts";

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

/** A read that found no room asks for this many times as much, so that its attempts add little to its cost. */
const GROWTH_FACTOR = 4;

/** A read that reports the memory which it holds, including its response, in `meter`. */
export type Read<Answer> = (store: StoreReader, meter: MemoryMeter) => Steps<Answer | Refused>;

const NO_ROOM = Symbol("no room");

/**
 * Reads the member's store in steps. It starts again if the member installs a snapshot meanwhile, or if it must wait for
 * memory. A small read returns without a promise.
 */
export function readStore<Answer extends object>(
  member: Member,
  scheduler: Scheduler,
  read: Read<Answer>,
  call: Pick<Call, "onCancel" | "memory">,
): Promise<Answer | Refused> | Answer | Refused {
  const again = () => readStore(member, scheduler, read, call);
  const { store } = member.watchable;
  if (store.phase === "replaced") return waitForSettledStore(member, scheduler).then(again);
  const { memory } = call;
  const meter = { bytes: 0 };
  const settle = (result: Answer | Refused | typeof NO_ROOM): Promise<Answer | Refused> | Answer | Refused => {
    if (result === NO_ROOM) return Promise.resolve(memory?.waitFor(GROWTH_FACTOR * meter.bytes)).then(again);
    return "refused" in result && result.refused === "store-replaced" ? again() : result;
  };
  const steps = read(store, meter);
  const result = scheduler.runTimeSliced(memory === undefined ? steps : withinMemory(steps, meter, memory), call);
  return result instanceof Promise ? result.then(settle) : settle(result);
}

/** Reserves memory for a read after each of its steps. If there is no room, it abandons the read, which frees all. */
function* withinMemory<Answer>(
  steps: Steps<Answer>,
  meter: MemoryMeter,
  memory: ReservedMemory,
): Steps<Answer | typeof NO_ROOM> {
  let step = steps.next();
  try {
    for (; step.done !== true; step = steps.next()) {
      if (!memory.reserve(meter.bytes)) return NO_ROOM;
      yield;
    }
  } finally {
    if (step.done !== true) steps.return(undefined as Answer); // runs its `finally` blocks
  }
  if (!memory.admitResponse(meter.bytes)) {
    if (step.value instanceof Encoded) step.value.release();
    return NO_ROOM;
  }
  memory.shrinkTo(meter.bytes);
  return step.value;
}

/**
 * Waits until the store is not applying a command, writing a large commit or installing a snapshot. This is required
 * before reading rows directly from the storage engine.
 */
export async function waitForSettledStore({ watchable }: Member, scheduler: Scheduler): Promise<StoreReader> {
  while (watchable.store.phase !== "settled") await scheduler.nextTurn();
  return watchable.store;
}
