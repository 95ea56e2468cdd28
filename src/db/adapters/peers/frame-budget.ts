// What the unfinished frames of all connections may take together. A frame may have 64 MiB, and one that never ends is kept as long as its connection.
import type net from "node:net";
import { otherEnd } from "./sockets.ts";

const FRAMES_BYTES_MAX = 128 * 1024 * 1024;
/** Less than this is not worth counting. */
const COUNTED_BYTES_MIN = 64 * 1024;

export class FrameBudget {
  private readonly held = new Map<net.Socket, number>();
  /** The sockets that have a "close" listener of this budget: one each, however often they hold something. */
  private readonly observed = new WeakSet<net.Socket>();
  private readonly warn: (text: string) => void;
  private readonly bytesMax: number;
  private bytes = 0;

  constructor(warn: (text: string) => void, bytesMax = FRAMES_BYTES_MAX) {
    this.warn = warn;
    this.bytesMax = bytesMax;
  }

  /** This connection holds so many bytes now. If all together hold too many, the one that holds most is closed. */
  hold(socket: net.Socket, bytes: number): void {
    const before = this.held.get(socket) ?? 0;
    const counted = bytes < COUNTED_BYTES_MIN || socket.destroyed ? 0 : bytes;
    if (counted === before) return;
    if (!this.observed.has(socket)) {
      this.observed.add(socket);
      socket.once("close", () => this.hold(socket, 0));
    }
    if (counted === 0) this.held.delete(socket);
    else this.held.set(socket, counted);
    this.bytes += counted - before;
    if (this.bytes <= this.bytesMax) return;
    const [largest, most] = [...this.held].reduce((one, other) => (other[1] > one[1] ? other : one));
    const peer = otherEnd(largest);
    this.warn(
      `closed the connection with ${peer}: unfinished frames of all peers take more than ${this.bytesMax} bytes, of this one ${most}`,
    );
    largest.destroy();
    this.hold(largest, 0);
  }
}
