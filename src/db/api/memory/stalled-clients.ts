// Takes memory back from clients that have stopped reading or sending, when other clients need it.
//
// It counts checks instead of elapsed time, so that a pause of this process is not blamed on a client. The checks run
// only while memory is short.
import type { Clock, Timer } from "../../../base/index.ts";
import { clientOf } from "../client-socket.ts";
import type { MemoryAccount } from "./memory-account.ts";

const CHECK_MS = 100;
/** A closed connection loses all its calls, so a client may pause for a while. This is below etcdctl's timeout. */
const READER_STALLED_MS = 3000;
/** A request that is cut off only has to be sent again. This still allows for a few lost packets. */
const SENDER_STALLED_MS = 1000;
/** Waiters are blocked if none of them has received the overdraft for this long. */
const BLOCKED_MS = 1000;
/** A client may read some streams and not others. After this long, the largest connections count as stalled too. */
const BLOCKED_MS_MAX = 10_000;

/** Reports that the connection to `client` (address and port) was closed to free its memory. */
export type MemoryReport = (client: string, bytes: number) => void;

/** What this file needs of ClientMemory. */
interface Budget {
  readonly limits: { readonly sharedBytes: number; readonly bytesMax: number; readonly responseBytesMax: number };
  readonly smallBytes: number;
  readonly bytes: number;
  readonly responseBytes: number;
  readonly isOverdrawn: boolean;
  readonly accounts: ReadonlyMap<unknown, MemoryAccount>;
  readonly overdraft: Holder | undefined;
  waiters: Set<Holder & { readonly arrival: number }>;
  mustRead(account: MemoryAccount): boolean;
}

interface Holder {
  readonly account: MemoryAccount;
}

/** A call that has a request in memory. */
interface Receiver {
  /** Stops counting its memory. */
  close(): void;
}

interface Sender {
  stalledMs: number;
  readonly cutOff: () => void;
}

export class StalledClients {
  private readonly memory: Budget;
  private readonly clock: Clock;
  private readonly report: MemoryReport | undefined;
  /** The calls with an incomplete message. The one that has been silent for the longest time comes first. */
  private readonly senders = new Map<Receiver, Sender>();
  private checks: Timer | undefined;
  private blockedMs = 0;
  /** Whether the last check found a stalled reader. It saves a search for each rejected request. */
  private hasStalledReaders = false;

  constructor(memory: Budget, clock: Clock, report: MemoryReport | undefined) {
    this.memory = memory;
    this.clock = clock;
    this.report = report;
  }

  /** See CallMemory.awaitData. */
  awaitData(call: Receiver, cutOff: (() => void) | undefined): void {
    if (this.senders.size > 0) this.senders.delete(call);
    if (cutOff !== undefined) this.senders.set(call, { stalledMs: 0, cutOff });
  }

  overdraftMoved(): void {
    this.blockedMs = 0;
    this.watch();
  }

  /**
   * Starts the checks if memory is short. Tiny requests and small responses are counted without asking for room, so as
   * a last resort, this closes the largest connection beyond all that the other rules allow.
   */
  watch(): void {
    const { memory } = this;
    if (!this.isShort) return;
    this.checks ??= this.clock.every(CHECK_MS, () => this.check());
    const { sharedBytes, bytesMax, responseBytesMax } = memory.limits;
    if (memory.bytes <= sharedBytes + bytesMax + responseBytesMax) return;
    const [largest] = largestFirst(memory.accounts.values());
    if (largest !== undefined && largest.bytes > memory.smallBytes) this.disconnect(largest);
  }

  stopIfIdle(): void {
    if (this.checks === undefined || (this.isShort && this.memory.accounts.size > 0)) return;
    this.checks.cancel();
    this.checks = undefined;
  }

  /** Frees the memory of stalled clients, because a call of `needy` cannot wait and has no room. */
  reclaim(needy: MemoryAccount): void {
    for (const [call, { stalledMs, cutOff }] of this.senders) {
      if (stalledMs < SENDER_STALLED_MS || this.memory.bytes <= this.memory.limits.sharedBytes) break;
      call.close();
      cutOff();
    }
    if (this.hasStalledReaders && !isStalled(needy)) this.disconnectReaders();
  }

  private get isShort(): boolean {
    const { bytes, limits, overdraft, waiters } = this.memory;
    return bytes > limits.sharedBytes || overdraft !== undefined || waiters.size > 0;
  }

  private check(): void {
    const { memory } = this;
    for (const sender of this.senders.values()) sender.stalledMs += CHECK_MS;
    const accounts = [...memory.accounts.values()];
    for (const account of accounts) if (account.usage.unread > 0) account.stalledMs += CHECK_MS;
    this.hasStalledReaders = accounts.some(isStalled);
    // A client that waits only for its own responses is no reason to disconnect anybody.
    const waitsForOthers = ({ account }: Holder): boolean =>
      memory.isOverdrawn || (account !== memory.overdraft?.account && !memory.mustRead(account));
    const isBlocked = memory.waiters.values().some(waitsForOthers);
    this.blockedMs = isBlocked ? this.blockedMs + CHECK_MS : 0;
    // The older calls arrived together with the stalled clients, and may stall as well. So the newest go first.
    if (this.blockedMs >= BLOCKED_MS && this.disconnectReaders())
      memory.waiters = new Set([...memory.waiters].sort((a, b) => b.arrival - a.arrival));
    this.stopIfIdle();
  }

  /** Closes the stalled connections that keep the overdraft from others. Returns whether there was one. */
  private disconnectReaders(): boolean {
    const { memory } = this;
    const connections = memory.accounts.size;
    this.hasStalledReaders = false;
    if (memory.overdraft !== undefined && isStalled(memory.overdraft.account))
      this.disconnect(memory.overdraft.account);
    if (memory.isOverdrawn) {
      for (const account of largestFirst(memory.accounts.values().filter(isStalled)))
        if (memory.responseBytes > memory.limits.sharedBytes / 2) this.disconnect(account);
    }
    if (this.blockedMs >= BLOCKED_MS_MAX) {
      for (const account of largestFirst(memory.accounts.values().filter(({ usage }) => usage.unread > 0)))
        if (memory.isOverdrawn) this.disconnect(account);
    }
    return memory.accounts.size < connections;
  }

  private disconnect(account: MemoryAccount): void {
    const { socket, bytes } = account;
    const client = clientOf(socket);
    account.close();
    socket.destroy();
    this.report?.(client, bytes);
  }
}

function isStalled({ stalledMs }: MemoryAccount): boolean {
  return stalledMs >= READER_STALLED_MS;
}

function largestFirst(accounts: Iterable<MemoryAccount>): readonly MemoryAccount[] {
  return [...accounts].sort((a, b) => b.bytes - a.bytes);
}
