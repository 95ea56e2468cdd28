// Memory accounting over all client connections. There is one instance for each kind of memory, such as unread
// responses.
//
// Problem: a client that doesn't read its responses must not exhaust the memory of the others. But a client that reads
// as fast as it can must never be refused, however much it requests.
//
// Idea: reads wait while their connection uses more than its share, and the share shrinks as the memory fills. With
// 128 MiB in all, one connection may leave 64 MiB unread; 20 such connections get 6 MiB each. A connection that has
// read everything never waits.
import { type ClientSocket, clientOf } from "../client-socket.ts";

const SHARED_BYTES = 134_217_728;
const BYTES_MAX = 268_435_456;

export interface MemoryLimits {
  /**
   * The soft limit, for requests that can wait. A connection is over its share if its usage exceeds the unused part of
   * this limit.
   */
  readonly sharedBytes?: number;
  /** The hard limit: beyond it, the connection that uses the most is closed. */
  readonly bytesMax?: number;
}

/** Reports that the connection to `client` (address and port) was closed because it used the most memory. */
export type MemoryReport = (client: string, bytes: number) => void;

/** The memory of one connection. */
export interface MemoryAccount {
  bytes: number;
  readonly socket: ClientSocket;
}

/** One kind of memory, for all clients of a member. */
export class ClientMemory {
  private readonly sharedBytes: number;
  private readonly bytesMax: number;
  private readonly report: MemoryReport | undefined;
  private readonly accounts = new Set<MemoryAccount>();
  private bytes = 0;

  constructor({ sharedBytes = SHARED_BYTES, bytesMax = BYTES_MAX }: MemoryLimits = {}, report?: MemoryReport) {
    this.sharedBytes = sharedBytes;
    this.bytesMax = bytesMax;
    this.report = report;
  }

  /** Opens an account that lasts until the socket is closed. */
  open(socket: ClientSocket): MemoryAccount {
    const account = { bytes: 0, socket };
    this.accounts.add(account);
    socket.on("close", () => this.close(account));
    return account;
  }

  /** Sets a connection's current usage. */
  update(account: MemoryAccount, bytes: number): void {
    if (bytes === account.bytes || !this.accounts.has(account)) return;
    this.bytes += bytes - account.bytes;
    account.bytes = bytes;
    if (this.bytes > this.bytesMax) this.closeLargest();
  }

  /** Whether a connection has used up its share for now. */
  isOverShare({ bytes }: MemoryAccount): boolean {
    return bytes > 0 && bytes + this.bytes > this.sharedBytes;
  }

  private close(account: MemoryAccount): void {
    if (this.accounts.delete(account)) this.bytes -= account.bytes;
  }

  private closeLargest(): void {
    let [largest] = this.accounts;
    for (const account of this.accounts) if (account.bytes > (largest?.bytes ?? 0)) largest = account;
    if (largest === undefined) return;
    this.close(largest);
    const client = clientOf(largest.socket);
    largest.socket.destroy();
    this.report?.(client, largest.bytes);
  }
}
