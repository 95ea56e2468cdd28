// Creates the keys of Lock and Campaign calls, and removes those that failed calls leave behind.
//
// Problem: calls with the same lease share a key, even on different members. A call times out on member 1, the client
// retries on member 2 and gets the lock, and member 1 then deletes the key. Two clients would now hold the lock.
//
// Idea: every call writes its key, even if the key exists. When the last call with a key on this member has failed, a
// transaction deletes the key, provided that no other call has written it since. If other calls wrote it before, one of
// them may hold the lock, so the transaction also requires that an older key still exists.
import type { Steps, Timer } from "../../../base/index.ts";
import { RpcError } from "../../../protocol/etcd/index.ts";
import { type Compare, isRefused, type PutRequest, type RequestOp, type TxnRequest } from "../../mvcc/index.ts";
import type { Caller } from "../access/caller.ts";
import type { ApiHost } from "../host.ts";
import type { LateListener, Member } from "../member.ts";
import { execute, type ResultOf } from "./execute.ts";
import { checkingPlace, keyText, type Place, readingOldest } from "./queue-front.ts";

const RETRY_DELAY_MS = 1000;
/** After this many attempts, a key stays until its lease expires. */
const REMOVAL_ATTEMPTS_MAX = 600;

/** A call's key in the queue. */
export interface QueuedKey extends Place {
  /** The revision at which the call wrote the key. */
  readonly revision: number;
}

/** What the overlapping calls on this member have done with one key. */
export interface KeyUse {
  readonly prefix: Uint8Array;
  readonly key: Uint8Array;
  /** The number of calls that have not ended, including one that is removing the key. */
  calls: number;
  /** Their last write. `isOwn` means that they have made all writes of the key, `version` in number. */
  written: (QueuedKey & { readonly version: number; readonly isOwn: boolean }) | undefined;
  /** The create revision with which one of the calls has succeeded, or 0. */
  grantedRevision: number;
  /** A key that was recently the oldest in the queue, which saves a search. */
  oldest: Place | undefined;
}

export class QueueKeys {
  private readonly member: Member;
  private readonly host: ApiHost;
  /** By `keyText`. */
  private readonly uses = new Map<string, KeyUse>();
  /** The pause that all failed removals share. */
  private retry: { readonly timer: Timer; readonly due: Promise<void> } | undefined;
  private isClosed = false;

  constructor(member: Member, host: ApiHost) {
    this.member = member;
    this.host = host;
  }

  /** Registers a call, which must later call `leave`. */
  enter({ prefix, key }: Pick<KeyUse, "prefix" | "key">): KeyUse {
    const unused = { prefix, key, calls: 0, written: undefined, grantedRevision: 0, oldest: undefined };
    const use = this.uses.getOrInsert(keyText(key), unused);
    use.calls++;
    return use;
  }

  /** Creates the key, or writes it again. Without a `value`, an existing key keeps its value. */
  async write(
    use: KeyUse,
    { lease, value }: { readonly lease: bigint; readonly value: Uint8Array | undefined },
    caller: Caller,
  ): Promise<QueuedKey> {
    const { key } = use;
    const put = (request: Partial<PutRequest>): RequestOp[] => [
      { type: "put", request: { key, value: value ?? new Uint8Array(0), lease, prevKv: true, ...request } },
    ];
    // A value appears only once, because it may be as large as a request.
    const request: TxnRequest =
      value === undefined
        ? { compare: [createdAt({ key, createRevision: 0 })], success: put({}), failure: put({ ignoreValue: true }) }
        : { compare: [], success: put({}), failure: [] };
    const result = await execute(this.member, { type: "txn", request }, caller, this.lateListener(use));
    caller.memory?.shrinkTo(0); // the call may now wait for a long time
    return recordWrite(use, result);
  }

  /**
   * Unregisters a call. The last one removes the key, unless a call has succeeded. Resolves after the first attempt;
   * further attempts run in the background.
   */
  leave(use: KeyUse): Promise<void> {
    return new Promise((attempted) => void this.removeIfLast(use, attempted));
  }

  /** Stops the retries. */
  close(): void {
    this.isClosed = true;
    this.retry?.timer.cancel();
  }

  /** Treats a write that is applied after its timeout as one more call that has failed. */
  private lateListener({ prefix, key }: KeyUse): LateListener {
    return (result) => {
      if (isRefused(result) || result.type !== "txn") return;
      const use = this.enter({ prefix, key });
      recordWrite(use, result);
      void this.leave(use);
    };
  }

  private async removeIfLast(use: KeyUse, attempted: () => void): Promise<void> {
    let handled: KeyUse["written"];
    for (let attempts = 0; attempts < REMOVAL_ATTEMPTS_MAX && use.calls === 1 && !this.isClosed; attempts++) {
      const { written } = use;
      if (written === undefined || written === handled || written.createRevision === use.grantedRevision) break;
      try {
        if (await this.host.scheduler.runTimeSliced(this.removing(use, written))) handled = written;
      } catch (error) {
        if (!(error instanceof RpcError)) throw error;
        attempted();
        await this.retryDelay();
      }
    }
    if (--use.calls === 0) this.uses.delete(keyText(use.key));
    attempted();
  }

  /** Proposes the deletion. Its result is false if the deletion must be tried again with another older key. */
  private *removing(use: KeyUse, written: NonNullable<KeyUse["written"]>): Steps<Promise<boolean> | boolean> {
    const { member } = this;
    const { key, prefix } = use;
    yield; // thousands of calls can fail together
    if (!(yield* checkingPlace(member, written))) return true;
    const unchanged: Compare = { key, target: "mod", result: "equal", operand: written.revision };
    const remove: TxnRequest = { compare: [], success: [{ type: "delete-range", request: { key } }], failure: [] };
    let guarded = remove;
    if (!written.isOwn) {
      if (use.oldest === undefined || !(yield* checkingPlace(member, use.oldest)))
        [use.oldest] = (yield* readingOldest(member, { prefix, limit: 1, keysOnly: true })).kvs;
      if (use.oldest === undefined || use.oldest.createRevision >= written.createRevision) return true;
      guarded = { ...remove, compare: [createdAt(use.oldest)] };
    }
    const request: TxnRequest = { compare: [unchanged], success: [{ type: "txn", request: guarded }], failure: [] };
    // The call may have failed because its user has lost the permission or the token.
    return member.execute({ type: "txn", request, by: "cluster" }).then((result) => {
      const nested = !isRefused(result) && result.type === "txn" ? result.responses[0] : undefined;
      return nested?.type !== "txn" || nested.response.succeeded;
    });
  }

  private retryDelay(): Promise<void> {
    if (this.isClosed) return Promise.resolve();
    if (this.retry === undefined) {
      const { promise, resolve } = Promise.withResolvers<void>();
      const timer = this.host.clock.after(RETRY_DELAY_MS, () => {
        this.retry = undefined;
        resolve();
      });
      this.retry = { timer, due: promise };
    }
    return this.retry.due;
  }
}

/** The condition that a key has this place. A create revision of 0 means that the key must not exist. */
export function createdAt({ key, createRevision }: Place): Compare {
  return { key, target: "create", result: "equal", operand: createRevision };
}

function recordWrite(use: KeyUse, { responses, revision }: ResultOf<"txn">): QueuedKey {
  const { key, written: previous } = use;
  const existing = responses[0]?.type === "put" ? responses[0].response.prevKv : undefined;
  const createRevision = existing?.createRevision ?? revision;
  const version = (existing?.version ?? 0) + 1;
  const followsOwn = previous?.isOwn === true && previous.createRevision === createRevision;
  const isOwn = version === 1 || (followsOwn && version === previous.version + 1);
  const written = { key, createRevision, revision, version, isOwn };
  if (revision > (previous?.revision ?? 0)) use.written = written;
  return written;
}
