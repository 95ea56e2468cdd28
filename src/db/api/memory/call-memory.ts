// The memory of one call: its request, and a reservation for its response. client-memory.ts has the rules, and
// ReservedMemory describes the methods that handlers use.
import { RpcError } from "../../../protocol/etcd/index.ts";
import type { ClientSocket } from "../client-socket.ts";
import { cancelledError, type ReservedMemory } from "../service.ts";
import type { ClientMemory, Waiter } from "./client-memory.ts";
import type { MemoryAccount } from "./memory-account.ts";

/** A request of this size, such as a lease renewal or a health check, is never rejected for lack of memory. */
export const TINY_REQUEST_BYTES = 1024;

/** Reserved ahead if there is room, so that a stream with a thousand watchers doesn't ask for each of their events. */
const AHEAD_BYTES = 4096;
/** The approximate memory of a decoded field. */
const FIELD_BYTES = 100;

/** The error of a request for which there is no room. It was not executed. */
export function tooManyRequestsError(): RpcError {
  return new RpcError("resource-exhausted", "etcdserver: too many requests");
}

export class CallMemory implements ReservedMemory {
  readonly account: MemoryAccount;
  reservedBytes = 0;
  private readonly memory: ClientMemory;
  private readonly arrival: number;
  private requestBytes = 0;
  /** The part of `requestBytes` that `admitObjects` has counted. */
  private objectBytes = 0;
  private waiter: Waiter | undefined;
  private isClosed = false;

  /** The transport must call `close` when the call ends. */
  constructor(memory: ClientMemory, socket: ClientSocket) {
    this.memory = memory;
    this.arrival = memory.calls++;
    this.account = memory.accountOf(socket);
  }

  get responseBytesMax(): number {
    return this.memory.limits.responseBytesMax;
  }

  get revisionBytesMax(): number {
    return this.memory.limits.bytesMax;
  }

  // ---- the request

  admitRequest(bytes: number): boolean {
    const { memory, account } = this;
    const { requests } = account.usage;
    const fits = (): boolean => memory.hasRoomForRequest(requests - this.requestBytes, bytes);
    const isAdmitted = bytes <= 0 || requests + bytes <= memory.smallBytes || this.findRoom(fits);
    if (isAdmitted) this.countRequest(bytes);
    return isAdmitted;
  }

  /**
   * Admits the objects that a wide request (field-limit.ts) is decoded into. They may be larger than the budget, so
   * only enough is counted to keep out most others. Throws RpcError.
   */
  admitObjects(countFields: (fieldsMax: number) => number): void {
    const bytes = FIELD_BYTES * countFields(this.responseBytesMax / FIELD_BYTES);
    const counted = Math.min(bytes, this.memory.limits.bytesMax / 2);
    if (bytes > this.responseBytesMax) throw new RpcError("invalid-argument", "etcdserver: request is too large");
    if (!this.admitRequest(counted)) throw tooManyRequestsError();
    this.objectBytes += counted;
  }

  /** Call this when the handler of a stream asks for its next request. */
  releaseObjects(): void {
    this.countRequest(-this.objectBytes);
    this.objectBytes = 0;
  }

  countRequest(bytes: number): void {
    if (this.isClosed) return;
    this.requestBytes += bytes;
    this.account.add("requests", bytes);
  }

  /**
   * Call this whenever data arrives, with `cutOff` if a message is still incomplete. `cutOff` must end the call. It is
   * called if no more data arrives while others need the memory.
   */
  awaitData(cutOff: (() => void) | undefined): void {
    if (!this.isClosed) this.memory.stalled.awaitData(this, cutOff);
  }

  // ---- the response

  reserve(bytes: number): boolean {
    const { memory, account } = this;
    if (memory.overdraft === this) account.stalledMs = 0; // the member is working, not waiting for the client
    if (bytes <= this.reservedBytes) return true;
    if (this.isClosed || account.isClosed) return false;
    if (memory.hasShare(account, bytes + AHEAD_BYTES - this.reservedBytes)) return this.resize(bytes + AHEAD_BYTES);
    if (memory.overdraft === this || memory.hasShare(account, bytes - this.reservedBytes)) return this.resize(bytes);
    return (
      memory.waiters.size === 0 && !memory.caches.has(this) && memory.offersOverdraft(account) && this.overdraw(bytes)
    );
  }

  admitResponse(bytes: number): boolean {
    return (bytes <= this.memory.smallBytes && !this.memory.mustRead(this.account)) || this.reserve(bytes);
  }

  reserveUrgently(bytes: number): boolean {
    const { memory, account, reservedBytes } = this;
    if (bytes <= memory.smallBytes) return true;
    if (this.isClosed || account.isClosed) return false;
    if (memory.overdraft === this) account.stalledMs = 0;
    if (memory.overdraft === this) return this.resize(bytes);
    // A large response would keep the reads of others waiting if it counted against their shares.
    const isLarge = bytes > memory.limits.sharedBytes;
    const mayOverdraw = (): boolean =>
      memory.overdraft === undefined && memory.responseBytes - reservedBytes <= memory.limits.bytesMax;
    if (!this.findRoom(() => (isLarge && mayOverdraw()) || memory.hasRoomForWrite(bytes - reservedBytes))) return false;
    return isLarge && mayOverdraw() ? this.overdraw(bytes) : this.resize(bytes);
  }

  async waitFor(bytes: number): Promise<void> {
    this.shrinkTo(0);
    if (this.isClosed) throw cancelledError();
    if (this.reserve(bytes)) return;
    this.memory.dropCaches();
    if (this.reserve(bytes)) return;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const leave = (): void => {
      this.memory.waiters.delete(waiter);
      this.waiter = undefined;
    };
    const waiter: Waiter = {
      account: this.account,
      arrival: this.arrival,
      bytes,
      grant: (source) => {
        leave();
        if (source === "overdraft") this.overdraw(bytes);
        else this.resize(bytes);
        resolve();
      },
      cancel: () => {
        leave();
        reject(cancelledError());
      },
    };
    this.waiter = waiter;
    this.memory.waiters.add(waiter);
    this.memory.stalled.watch();
    return promise;
  }

  shrinkTo(bytes: number): void {
    const { memory, account } = this;
    if (bytes < this.reservedBytes) this.resize(bytes);
    if (memory.overdraft !== this) return;
    // The rest needs no share, because it doesn't grow. A slow client would otherwise keep the overdraft.
    const isSmall = this.reservedBytes <= memory.limits.sharedBytes / 8;
    if (!isSmall && memory.responseBytes + this.reservedBytes > memory.limits.bytesMax) return;
    memory.overdraft = undefined;
    account.add("reserved", this.reservedBytes);
    memory.freed();
  }

  useAsCache(drop: (() => void) | undefined): void {
    const { caches, overdraft } = this.memory;
    if (drop === undefined || this.isClosed) caches.delete(this);
    else if (overdraft === this) drop();
    else caches.set(this, drop);
  }

  close(): void {
    if (this.isClosed) return;
    if (this.memory.caches.size > 0) this.useAsCache(undefined);
    this.waiter?.cancel();
    this.awaitData(undefined);
    this.countRequest(-this.requestBytes);
    this.shrinkTo(0);
    this.isClosed = true;
  }

  private findRoom(fits: () => boolean): boolean {
    if (fits()) return true;
    this.memory.dropCaches();
    if (!fits()) this.memory.stalled.reclaim(this.account);
    return fits();
  }

  private overdraw(bytes: number): true {
    this.resize(0);
    this.memory.overdraft = this;
    this.memory.stalled.overdraftMoved();
    return this.resize(bytes);
  }

  private resize(bytes: number): true {
    const change = bytes - this.reservedBytes;
    this.reservedBytes = bytes;
    if (this.memory.overdraft !== this) this.account.add("reserved", change);
    return true;
  }
}
