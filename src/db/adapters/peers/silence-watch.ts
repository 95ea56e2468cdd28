// The liveness check of an outgoing connection: counts the pings during which no byte was received.
//
// It counts pings instead of seconds, because after a suspension of this process every peer would seem silent.
// Successful writes don't count: they only show that the local kernel accepted the bytes.
//
// On a slow link a ping queues behind entries. From peer protocol version 4 on, a peer repeats its last pong while
// those arrive. An older peer stays silent, so it gets extra time in proportion to the bytes ahead of the ping.
// Otherwise a large entry would be cut off on every attempt.
import { OPEN_BULK_VERSION } from "./hello.ts";

export const PING_INTERVAL_MS = 1000;
/** The connection is dead after this many pings during which no byte was received. */
export const SILENT_PINGS_MAX = 5;
/** An older peer gets one more ping for this many bytes (256 kbit/s), up to the maximum. */
const BYTES_PER_PING = 32 * 1024;
const EXTRA_PINGS_MAX = 60;

export class SilenceWatch {
  /** For an older peer, the bytes between each unanswered ping and the one before it. */
  private readonly bytesAhead: number[] | undefined;
  private bytesWritten = 0;
  private silentPings = 0;

  /** `version` is the negotiated protocol version. */
  constructor(version: number) {
    this.bytesAhead = version < OPEN_BULK_VERSION ? [] : undefined;
  }

  get isDead(): boolean {
    const extraPings = Math.min(Math.floor((this.bytesAhead?.[0] ?? 0) / BYTES_PER_PING), EXTRA_PINGS_MAX);
    return this.silentPings > SILENT_PINGS_MAX + extraPings;
  }

  /** Records a ping. `bytesWritten` is the total number of bytes written to the connection before it. */
  recordPing(bytesWritten: number): void {
    this.silentPings++;
    this.bytesAhead?.push(bytesWritten - this.bytesWritten);
    this.bytesWritten = bytesWritten;
  }

  /** Any byte proves that the peer is alive: its pongs may queue behind its messages. */
  heard(): void {
    this.silentPings = 0;
  }

  /** A pong has arrived. */
  recordPong(): void {
    this.bytesAhead?.shift();
  }
}
