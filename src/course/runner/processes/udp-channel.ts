// The runner's UDP socket for one replica of the course.
import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import type { CourseAddress } from "../../protocol.ts";
import type { Channel, ChannelListener } from "./channel.ts";

/** The kernel caps this at its own limit (net.core.rmem_max). */
const RECEIVE_BUFFER_BYTES = 4 * 1024 * 1024;
/** macOS rejects a datagram that exceeds the send buffer, which by default has 9,216 bytes. */
const SEND_BUFFER_BYTES = 256 * 1024;

/** One datagram per message. */
export class UdpChannel implements Channel {
  readonly usesPipes = false;
  readonly args: readonly string[];
  /** The port that the replica's hello came from. Nothing is sent while it is unknown. */
  replicaPort: number | undefined;
  readonly #socket: Socket;
  readonly #listener: ChannelListener;

  private constructor(socket: Socket, ids: readonly CourseAddress[], listener: ChannelListener) {
    this.#socket = socket;
    this.#listener = listener;
    this.args = [String(this.localPort), ...ids];
    socket.on("message", (bytes, { port }) => listener.datagram(bytes, port));
    // A receive can fail while the replica is exiting. The runner detects the exit from the process instead.
    socket.on("error", () => {});
  }

  /** Binds the socket. `ids` has the replica's own id, and then the others. */
  static async open(ids: readonly CourseAddress[], listener: ChannelListener): Promise<UdpChannel> {
    const socket = createSocket({
      type: "udp4",
      recvBufferSize: RECEIVE_BUFFER_BYTES,
      sendBufferSize: SEND_BUFFER_BYTES,
      // Skip the default asynchronous DNS lookup, because all addresses are IP literals.
      lookup: (host, _options, callback) => callback(null, host, 4),
    });
    const listening = once(socket, "listening");
    socket.bind({ port: 0, address: "127.0.0.1", exclusive: true });
    await listening;
    return new UdpChannel(socket, ids, listener);
  }

  /** The port of the socket on our side. */
  get localPort(): number {
    return this.#socket.address().port;
  }

  attach(): void {
    this.replicaPort = undefined;
  }

  send(message: Buffer | string): void {
    if (this.replicaPort === undefined) return;
    this.#socket.send(message, this.replicaPort, "127.0.0.1", (error) => {
      if (error) this.#listener.sendFailed(error, Buffer.byteLength(message));
    });
  }

  close(): void {
    this.#socket.close();
  }
}
