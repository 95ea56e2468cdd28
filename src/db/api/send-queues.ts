// The kernel's TCP send queues, which distinguish a slow client from a stalled one.
//
// Linux buffers up to 4 MiB per socket, and reports a full socket as writable only after a third of that was sent. A
// client that reads 150 kB/s therefore causes no event for more than 7 s. Node.js exposes neither SIOCOUTQ nor
// TCP_NOTSENT_LOWAT, so the queue lengths are read from /proc.
import { readFile } from "node:fs/promises";
import { Socket } from "node:net";
import type { Clock } from "../../base/index.ts";
import type { ClientSocket } from "./client-socket.ts";

const TABLES = ["/proc/net/tcp", "/proc/net/tcp6"];
/** Captures the local port, the remote port and the length of a non-empty send queue, all in hexadecimal. */
const ROW = /^ *\d+: \w+:(\w+) \w+:(\w+) \w+ (?!0+:)(\w+):/gm;
/** The tables list every socket, so all callers share one reading for this long. */
const CACHE_MS = 400;

/** Reads the send queue lengths of client connections. */
export class SendQueues {
  private readonly clock: Clock;
  private cachedQueues: Promise<ReadonlyMap<string, number>> | undefined;
  private expiresAt = 0;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Resolves with the bytes that the client has not acknowledged, or 0 if the system doesn't report them. */
  async bytesOf(socket: ClientSocket | undefined): Promise<number> {
    if (!(socket instanceof Socket)) return 0;
    if (this.cachedQueues === undefined || this.clock.now() >= this.expiresAt) this.cachedQueues = this.read();
    return (await this.cachedQueues).get(`${socket.localPort} ${socket.remotePort}`) ?? 0;
  }

  private async read(): Promise<ReadonlyMap<string, number>> {
    this.expiresAt = Number.POSITIVE_INFINITY;
    const queues = new Map<string, number>();
    for (const path of TABLES) {
      const table = await readFile(path, "latin1").catch(() => ""); // not Linux, or IPv6 is disabled
      for (const row of table.matchAll(ROW)) {
        const [localPort, remotePort, bytes = 0] = row.slice(1).map((digits) => Number.parseInt(digits, 16));
        const ports = `${localPort} ${remotePort}`;
        // Two hosts may use the same port. The sum changes when either of them reads.
        queues.set(ports, (queues.get(ports) ?? 0) + bytes);
      }
    }
    this.expiresAt = this.clock.now() + CACHE_MS;
    return queues;
  }
}
