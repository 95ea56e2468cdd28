// A memory limit for the incomplete frames of all peer connections. A frame may have 64 MiB, and one that never
// completes is buffered until its connection closes.
import type net from "node:net";
import { describeRemote } from "./sockets.ts";

const FRAMES_BYTES_MAX = 128 * 1024 * 1024;
/** Smaller buffers aren't tracked. */
const COUNTED_BYTES_MIN = 64 * 1024;

export class FrameBudget {
  private readonly bytesBySocket = new Map<net.Socket, number>();
  /** The sockets that have a "close" listener of this budget: one each, however often they buffer a frame. */
  private readonly observed = new WeakSet<net.Socket>();
  private readonly warn: (text: string) => void;
  private readonly bytesMax: number;
  private bytes = 0;

  constructor(warn: (text: string) => void, bytesMax = FRAMES_BYTES_MAX) {
    this.warn = warn;
    this.bytesMax = bytesMax;
  }

  /**
   * Records how many bytes this connection buffers. If the total exceeds the limit, closes the connection that buffers
   * the most.
   */
  setBufferedBytes(socket: net.Socket, bytes: number): void {
    const before = this.bytesBySocket.get(socket) ?? 0;
    const counted = bytes < COUNTED_BYTES_MIN || socket.destroyed ? 0 : bytes;
    if (counted === before) return;
    if (!this.observed.has(socket)) {
      this.observed.add(socket);
      socket.once("close", () => this.setBufferedBytes(socket, 0));
    }
    if (counted === 0) this.bytesBySocket.delete(socket);
    else this.bytesBySocket.set(socket, counted);
    this.bytes += counted - before;
    if (this.bytes <= this.bytesMax) return;
    const [largest, largestBytes] = [...this.bytesBySocket].reduce((one, other) => (other[1] > one[1] ? other : one));
    const peer = describeRemote(largest);
    this.warn(
      `closed the connection with ${peer}: unfinished frames of all peers exceed ${this.bytesMax} bytes, including ${largestBytes} on this one`,
    );
    largest.destroy();
    this.setBufferedBytes(largest, 0);
  }
}
