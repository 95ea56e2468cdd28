// Trace labels for the packets of one gRPC connection. It reads their HTTP/2 frames, and names the calls that they
// belong to.
import { FLAG, FRAME, FrameReader, HeaderDecoder } from "../../protocol/http2/index.ts";
import type { PacketLabel } from "./network.ts";
import type { Side } from "./tcp.ts";

const CALL_FRAMES: readonly number[] = [FRAME.headers, FRAME.data];

export class CallLabels {
  readonly #readers = { client: new FrameReader({ peer: "client" }), server: new FrameReader({ peer: "server" }) };
  readonly #decoder = new HeaderDecoder({ listBytesMax: Number.POSITIVE_INFINITY });
  /** The gRPC method of each HTTP/2 stream, by stream ID. */
  readonly #methods = new Map<number, string>();
  /** The fragments of the client's unfinished header block. */
  #block: Uint8Array[] = [];

  /**
   * Returns a label such as "Txn", "Watch response" or "cancel Watch". Must be called with every packet, in order.
   * Packets that belong to no call are marked as heartbeats.
   */
  labelOf(sender: Side, bytes: Uint8Array): PacketLabel {
    const reader = this.#readers[sender];
    const names = new Set<string>();
    reader.push(bytes);
    for (let frame = reader.next(); frame !== undefined; frame = reader.next()) {
      const { type, flags, stream, payload } = frame;
      if (sender === "client" && (type === FRAME.headers || type === FRAME.continuation)) {
        this.#block.push(payload);
        if ((flags & FLAG.endHeaders) !== 0) this.#methods.set(stream, this.#takeMethod());
      }
      const method = this.#methods.get(stream);
      if (method === undefined) continue;
      if (CALL_FRAMES.includes(type)) names.add(sender === "client" ? method : `${method} response`);
      else if (type === FRAME.resetStream && sender === "client") names.add(`cancel ${method}`);
    }
    const [message] = names;
    if (message === undefined) return { message: "HTTP/2 control", bytes: bytes.length, heartbeat: true };
    return { message, bytes: bytes.length, ...(names.size > 1 && { summary: [...names].join(", ") }) };
  }

  /** Decodes the method name. Our client sends no padding or priorities, so the payloads can simply be concatenated. */
  #takeMethod(): string {
    const fields = this.#decoder.decode(Buffer.concat(this.#block));
    this.#block = [];
    return fields?.find(({ name }) => name === ":path")?.value.replace(/^.*\//, "") ?? "call";
  }
}
