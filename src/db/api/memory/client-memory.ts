// The one budget for all the memory that a member holds for its clients.
//
// Problem: many modest requests together must not exhaust the memory. But a request that is larger than the budget must
// succeed on its own, a client that reads as fast as it can must never be refused, and one that doesn't read must not
// block the others.
//
// Idea: a connection may hold as much as it leaves unused, so its share shrinks as the budget fills. With 128 MiB, one
// connection may hold 64 MiB, and 20 connections 6 MiB each. Large requests therefore always leave room for smaller
// ones. In addition, one call at a time has the *overdraft*, which lies outside the budget.
//
//   what needs memory                 may use                            if there is no room
//   a read, or the events of a watch  its share, or the overdraft        it frees all, waits, and starts again
//   events for a client that pauses   its share, until others need it    they are read from the history later
//   the response to a write           all that is free, and an overdraft the response is cut; the write takes effect
//   a request that is arriving        its share of the whole budget      it is rejected
//
// call-memory.ts is the interface for calls. stalled-clients.ts takes memory back from clients that make no progress.
import type { Clock } from "../../../base/index.ts";
import type { ClientSocket } from "../client-socket.ts";
import { type Ledger, MemoryAccount, type Usage } from "./memory-account.ts";
import { type MemoryReport, StalledClients } from "./stalled-clients.ts";

const MIB = 1_048_576;
/** A connection's share never falls below this, or below a thousandth of `sharedBytes` if that is less. */
const SMALL_BYTES_MAX = 65_536;

export interface MemoryLimits {
  /** The part of the budget that is divided into shares for work that can wait. */
  readonly sharedBytes: number;
  /** The whole budget. It is also the largest overdraft of a watch stream. */
  readonly bytesMax: number;
  /** The largest overdraft of a transaction or deletion. Their records are objects, so it depends on the heap. */
  readonly responseBytesMax: number;
}

const DEFAULT_LIMITS: MemoryLimits = { sharedBytes: 128 * MIB, bytesMax: 256 * MIB, responseBytesMax: 128 * MIB };

/** A call that waits for memory, and holds none. */
export interface Waiter {
  readonly account: MemoryAccount;
  /** The number of calls that began before this one. */
  readonly arrival: number;
  readonly bytes: number;
  /** Gives the call its bytes, from its connection's share or as the overdraft. */
  grant(source: "share" | "overdraft"): void;
  cancel(): void;
}

export class ClientMemory implements Ledger {
  readonly limits: MemoryLimits;
  /** The share that a connection has however full the budget is. */
  readonly smallBytes: number;
  /** The sum over all accounts, without the overdraft. */
  readonly total: Usage = { requests: 0, reserved: 0, unread: 0 };
  readonly accounts = new Map<ClientSocket, MemoryAccount>();
  readonly stalled: StalledClients;
  /** In the order in which they get the overdraft. */
  waiters = new Set<Waiter>();
  /** The call that has the overdraft. */
  overdraft: { readonly account: MemoryAccount; readonly reservedBytes: number } | undefined;
  /** For each call whose reservation is only a cache, the function that makes it give the memory back. */
  readonly caches = new Map<unknown, () => void>();
  /** The number of calls so far. */
  calls = 0;
  private readonly clock: Clock;
  private isWakeScheduled = false;

  constructor(clock: Clock, limits: Partial<MemoryLimits> = {}, report?: MemoryReport) {
    this.clock = clock;
    this.limits = { ...DEFAULT_LIMITS, ...limits };
    this.smallBytes = Math.min(SMALL_BYTES_MAX, this.limits.sharedBytes / 1024);
    this.stalled = new StalledClients(this, clock, report);
  }

  /** The account of a connection, which lasts until the socket is closed. */
  accountOf(socket: ClientSocket): MemoryAccount {
    const known = this.accounts.get(socket);
    if (known !== undefined) return known;
    const account = new MemoryAccount(socket, this);
    this.accounts.set(socket, account);
    if (socket.destroyed) account.close();
    else socket.on("close", () => account.close());
    return account;
  }

  add(kind: keyof Usage, bytes: number): void {
    this.total[kind] += bytes;
    if (bytes > 0) this.stalled.watch();
    else this.freed();
  }

  remove(account: MemoryAccount): void {
    this.accounts.delete(account.socket);
    if (this.overdraft?.account === account) this.overdraft = undefined;
    this.freed();
    this.stalled.stopIfIdle();
  }

  get bytes(): number {
    return this.total.requests + this.responseBytes;
  }

  /** Requests don't count here, so that waiting reads cannot keep each other waiting. */
  get responseBytes(): number {
    return this.total.reserved + this.total.unread;
  }

  /** Whether the responses that earlier overdrafts have left behind must shrink before there is another. */
  get isOverdrawn(): boolean {
    return this.responseBytes > this.limits.bytesMax;
  }

  /** Whether a connection's share has room for `bytes` more, for work that can wait. */
  hasShare({ usage: { reserved, unread } }: MemoryAccount, bytes: number): boolean {
    const held = reserved + unread + bytes;
    return held <= this.smallBytes || held + this.responseBytes + bytes <= this.limits.sharedBytes;
  }

  /**
   * Whether there is room for `bytes` more of a request, beside `otherBytes` of the same connection. Responses count
   * only up to `sharedBytes`, so that a flood of them doesn't stop large writes.
   */
  hasRoomForRequest(otherBytes: number, bytes: number): boolean {
    const { sharedBytes, bytesMax } = this.limits;
    return otherBytes + this.total.requests + Math.min(this.responseBytes, sharedBytes) + bytes <= bytesMax;
  }

  /** Whether there is room for `bytes` more of the response to a write. Many of them together may use an overdraft. */
  hasRoomForWrite(bytes: number): boolean {
    const { sharedBytes, responseBytesMax } = this.limits;
    return this.bytes + (this.overdraft?.reservedBytes ?? 0) + bytes <= sharedBytes + responseBytesMax;
  }

  /** Takes back the memory of caches. Never call this while the store is notifying watchers. */
  dropCaches(): void {
    const drops = [...this.caches.values()];
    this.caches.clear();
    for (const drop of drops) drop();
  }

  /** Whether a client has so many unread responses that it must read before it gets any more. */
  mustRead({ usage: { unread } }: MemoryAccount): boolean {
    return unread > 0 && unread + this.total.unread > this.limits.sharedBytes;
  }

  /** Whether work that can wait may have the overdraft now. */
  offersOverdraft(account: MemoryAccount): boolean {
    return this.overdraft === undefined && !this.isOverdrawn && !this.mustRead(account);
  }

  /** Call this after memory was freed. The waiters continue in the next turn, outside the code that freed it. */
  freed(): void {
    if (this.waiters.size === 0 || this.isWakeScheduled) return;
    this.isWakeScheduled = true;
    this.clock.nextTurn(() => {
      this.isWakeScheduled = false;
      this.wake();
    });
  }

  private wake(): void {
    for (const waiter of this.waiters) {
      const { account } = waiter;
      if (account.isClosed) waiter.cancel();
      else if (this.hasShare(account, waiter.bytes)) waiter.grant("share");
      else if (this.offersOverdraft(account)) waiter.grant("overdraft");
    }
  }
}
