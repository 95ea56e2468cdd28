// Election.Observe: the stream of an election's leaders and their proclaimed values, in order.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { RpcError } from "../../../protocol/etcd/index.ts";
import type { LeaderResponseSchema } from "../../../protocol/etcd/proto/index.ts";
import { readAccessOf } from "../../auth/index.ts";
import type { StoredKeyValue, WatcherEvent, WatchStream } from "../../mvcc/index.ts";
import { requirePermission } from "../access/authorization.ts";
import type { Member } from "../member.ts";
import type { Call, Responses } from "../service.ts";
import { headerOf } from "./headers.ts";
import { keyValueMessage } from "./kv/kv-messages.ts";
import { prefixRangeEnd } from "./queue-front.ts";
import { linearizeStore } from "./read-store.ts";
import type { WaitQueues } from "./wait-queue.ts";

/** Finds the oldest key of a queue, and searches again if it must wait for the memory to send the value. */
export function findLeader(queues: WaitQueues, prefix: Uint8Array, call: Call): ReturnType<WaitQueues["findOldest"]> {
  const again = () => findLeader(queues, prefix, call);
  return queues.findOldest(prefix, call).then((found) => {
    const bytes = found.kv === undefined ? 0 : found.kv.key.length + found.kv.value.length;
    return call.memory?.admitResponse(bytes) === false ? call.memory.waitFor(bytes).then(again) : found;
  });
}

/** Sends the current leader's value, then every later one, until the call is cancelled. */
export async function observeElection(
  member: Member,
  {
    queues,
    prefix,
    responses,
    call,
  }: {
    readonly queues: WaitQueues;
    readonly prefix: Uint8Array;
    readonly responses: Responses<MessageInitShape<typeof LeaderResponseSchema>>;
    readonly call: Call;
  },
): Promise<void> {
  const events = new ElectionWatcher(member, call);
  const send = async (kv: StoredKeyValue, revision: number): Promise<void> => {
    // The observers of an election share its events, so these need memory only when they are encoded.
    const bytes = kv.key.length + kv.value.length;
    if (call.memory?.admitResponse(bytes) === false) await call.memory.waitFor(bytes);
    requirePermission(member, call, readAccessOf(kv)); // the permission may have been revoked meanwhile
    responses.send({ header: headerOf(member, revision), kv: keyValueMessage(kv) });
    call.memory?.shrinkTo(0);
  };
  /** Sends the current leader, or waits for one. Returns undefined if the call is cancelled. */
  const sendLeader = async (): Promise<{ readonly key: Uint8Array; readonly from: number } | undefined> => {
    const { kv: oldest, revision } = await findLeader(queues, prefix, call);
    const leader = oldest ?? (await events.firstPut({ prefix, from: revision + 1 }));
    if (leader === undefined) return undefined;
    const seenAt = Math.max(revision, leader.modRevision);
    await send(leader, seenAt);
    return { key: new Uint8Array(leader.key), from: seenAt + 1 };
  };
  await linearizeStore(member);
  while (!events.isCancelled) {
    const leader = await sendLeader();
    if (leader === undefined) return;
    await responses.drain();
    for await (const { type, kv } of events.watch(leader)) {
      if (type === "delete") break;
      await send(kv, kv.modRevision);
      await responses.drain();
    }
  }
}

/** The events of a call that watches one key after another. */
class ElectionWatcher {
  private readonly member: Member;
  private wake: () => void = () => undefined;
  private stream: WatchStream | undefined;
  isCancelled = false;

  constructor(member: Member, call: Call) {
    this.member = member;
    call.onCancel(() => {
      this.isCancelled = true;
      this.stream?.close();
      this.wake();
    });
  }

  /** Waits for the first put under `prefix` at revision `from` or later. Returns undefined if the call is cancelled. */
  async firstPut({
    prefix,
    from,
  }: {
    readonly prefix: Uint8Array;
    readonly from: number;
  }): Promise<StoredKeyValue | undefined> {
    const events = this.watch({ key: prefix, rangeEnd: prefixRangeEnd(prefix), from });
    for await (const { type, kv } of events) if (type === "put") return kv;
    return undefined;
  }

  /** The events of a key or a range from a revision on, until the call is cancelled. */
  async *watch({
    key,
    rangeEnd,
    from,
  }: {
    readonly key: Uint8Array;
    readonly rangeEnd?: Uint8Array;
    readonly from: number;
  }): AsyncGenerator<WatcherEvent, void, undefined> {
    const stream = this.member.watchable.openStream({ onResponses: () => this.wake() });
    this.stream = stream;
    stream.watch({ key, startRevision: from, ...(rangeEnd !== undefined && { rangeEnd }) });
    try {
      while (!this.isCancelled) {
        for (const response of stream.take()) {
          if (response.type === "compacted")
            throw new RpcError("out-of-range", "etcdserver: mvcc: required revision has been compacted");
          if (response.type === "events") yield* response.events;
        }
        if (this.isCancelled || stream.hasResponses) continue;
        await new Promise<void>((resolve) => {
          this.wake = resolve;
        });
      }
    } finally {
      stream.close();
    }
  }
}
