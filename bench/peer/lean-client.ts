// A low-overhead gRPC client for the load generator. Requests are encoded in advance, frames are parsed by hand, and
// the output of each event loop iteration is sent in one write. It does not validate responses, so use it only for
// benchmarks.
import net from "node:net";
import tls from "node:tls";
import { FLAG, FRAME, PREFACE, readUint32, SETTING } from "../../src/protocol/http2/frames.ts";
import { HeaderDecoder } from "../../src/protocol/http2/hpack/decoder.ts";
import { encodeHeaders } from "../../src/protocol/http2/hpack/encoder.ts";
import { Output } from "../../src/protocol/http2/output.ts";
import { certificatesFor } from "../../test/support/wire/certificates.ts";

const WINDOW_BYTES = 1_073_741_824;
const FRAME_HEAD_BYTES = 9;
const PREFIX_BYTES = 5;

/** Encodes the request header block for a method such as "/etcdserverpb.KV/Put". */
export function headersOf(path: string): Uint8Array {
  return encodeHeaders([
    { name: ":method", value: "POST" },
    { name: ":scheme", value: "http" },
    { name: ":path", value: path },
    { name: ":authority", value: "127.0.0.1" },
    { name: "content-type", value: "application/grpc" },
    { name: "te", value: "trailers" },
  ]);
}

/** The receiver of a stream's responses. */
export interface Listener {
  /** Receives a complete message. The bytes are valid only during the call. */
  message(bytes: Uint8Array): void;
  /** Called when the stream ends, with the gRPC status (0 for success), or -1 if the connection was lost. */
  ended(status: number): void;
}

interface Stream {
  readonly listener: Listener;
  readonly prefix: Uint8Array;
  /** The incomplete message; undefined while its prefix is being read. */
  message: Uint8Array | undefined;
  /** The bytes received of the message, or of its prefix. */
  filled: number;
}

/** A single HTTP/2 connection. */
export class LeanClient {
  readonly #socket: net.Socket;
  readonly #decoder = new HeaderDecoder({ listBytesMax: 1_000_000 });
  readonly #output = new Output();
  readonly #streams = new Map<number, Stream>();
  #nextStream = 1;
  #rest: Uint8Array = new Uint8Array(0);
  #received = 0;
  #isWritePlanned = false;
  isLost = false;

  private constructor(socket: net.Socket) {
    this.#socket = socket;
    socket.setNoDelay(true);
    socket.write(PREFACE);
    const settings = new Uint8Array(6);
    settings[1] = SETTING.initialWindowSize;
    settings.set(uint32(WINDOW_BYTES), 2);
    this.#output.frame(FRAME.settings, { flags: 0, stream: 0 }, settings);
    this.#output.frame(FRAME.windowUpdate, { flags: 0, stream: 0 }, uint32(WINDOW_BYTES));
    this.#write();
    socket.on("data", (bytes: Buffer) => this.#receive(bytes));
    socket.on("error", () => undefined);
    socket.on("close", () => this.#lost());
  }

  static connect(url: string): Promise<LeanClient> {
    const { protocol, hostname, port } = new URL(url);
    const address = { host: hostname, port: Number(port) };
    const isSecure = protocol === "https:";
    const socket = isSecure
      ? tls.connect({ ...address, ...certificatesFor(url), ALPNProtocols: ["h2"] })
      : net.connect(address);
    return new Promise((resolve, reject) => {
      socket.once("error", reject);
      socket.once(isSecure ? "secureConnect" : "connect", () => resolve(new LeanClient(socket)));
    });
  }

  /** Makes a unary call. The request must already have its gRPC length prefix. */
  call(headers: Uint8Array, request: Uint8Array, listener: Listener): void {
    const stream = this.#open(headers, listener);
    this.#output.frame(FRAME.data, { flags: FLAG.endStream, stream }, request);
    this.#planWrite();
  }

  /** Opens a stream, and returns a function that sends requests on it. */
  stream(headers: Uint8Array, listener: Listener): (request: Uint8Array) => void {
    const stream = this.#open(headers, listener);
    this.#planWrite();
    return (request) => {
      this.#output.frame(FRAME.data, { flags: 0, stream }, request);
      this.#planWrite();
    };
  }

  close(): void {
    this.#socket.destroy();
  }

  #open(headers: Uint8Array, listener: Listener): number {
    const stream = this.#nextStream;
    this.#nextStream += 2;
    if (this.isLost) queueMicrotask(() => listener.ended(-1));
    else this.#streams.set(stream, { listener, prefix: new Uint8Array(PREFIX_BYTES), message: undefined, filled: 0 });
    this.#output.frame(FRAME.headers, { flags: FLAG.endHeaders, stream }, headers);
    return stream;
  }

  #receive(bytes: Uint8Array): void {
    let at = 0;
    const { buffer, byteOffset, byteLength } = this.#rest.length === 0 ? bytes : Buffer.concat([this.#rest, bytes]);
    const all = new Uint8Array(buffer, byteOffset, byteLength); // a view of a Buffer takes longer to make
    while (all.length - at >= FRAME_HEAD_BYTES) {
      const length = ((all[at] ?? 0) << 16) | ((all[at + 1] ?? 0) << 8) | (all[at + 2] ?? 0);
      const end = at + FRAME_HEAD_BYTES + length;
      if (end > all.length) break;
      const payload = all.subarray(at + FRAME_HEAD_BYTES, end);
      this.#frame({ type: all[at + 3] ?? 0, flags: all[at + 4] ?? 0, stream: readUint32(all, at + 5), payload });
      at = end;
    }
    this.#rest = all.subarray(at);
    this.#write();
  }

  #frame(frame: { type: number; flags: number; stream: number; payload: Uint8Array }): void {
    const { type, flags, payload } = frame;
    const stream = this.#streams.get(frame.stream);
    if (type === FRAME.data) {
      this.#received += payload.length;
      if (stream !== undefined) this.#data(stream, payload);
      if (this.#received > WINDOW_BYTES / 4) this.#widen();
    } else if (type === FRAME.headers) {
      const fields = this.#decoder.decode(payload);
      if ((flags & FLAG.endStream) === 0 || stream === undefined) return;
      this.#streams.delete(frame.stream);
      stream.listener.ended(Number(fields?.find(({ name }) => name === "grpc-status")?.value ?? 2));
    } else if (type === FRAME.settings && (flags & FLAG.ack) === 0) {
      this.#output.frame(FRAME.settings, { flags: FLAG.ack, stream: 0 }, new Uint8Array(0));
    } else if (type === FRAME.ping && (flags & FLAG.ack) === 0) {
      this.#output.frame(FRAME.ping, { flags: FLAG.ack, stream: 0 }, payload);
    } else if (type === FRAME.resetStream && stream !== undefined) {
      this.#streams.delete(frame.stream);
      stream.listener.ended(1);
    }
  }

  #data(stream: Stream, payload: Uint8Array): void {
    let at = 0;
    while (at < payload.length) {
      if (stream.message === undefined) {
        at = this.#readPrefix(stream, payload, at);
        continue;
      }
      const { message } = stream;
      const taken = Math.min(message.length - stream.filled, payload.length - at);
      message.set(payload.subarray(at, at + taken), stream.filled);
      stream.filled += taken;
      at += taken;
      if (stream.filled < message.length) return;
      stream.message = undefined;
      stream.filled = 0;
      stream.listener.message(message);
    }
  }

  /** Most messages fit in one frame, and are not copied. */
  #readPrefix(stream: Stream, payload: Uint8Array, at: number): number {
    if (stream.filled === 0 && payload.length - at >= PREFIX_BYTES) {
      const end = at + PREFIX_BYTES + readUint32(payload, at + 1);
      if (end <= payload.length) {
        stream.listener.message(payload.subarray(at + PREFIX_BYTES, end));
        return end;
      }
    }
    let next = at;
    while (next < payload.length && stream.filled < PREFIX_BYTES) stream.prefix[stream.filled++] = payload[next++] ?? 0;
    if (stream.filled < PREFIX_BYTES) return next;
    stream.message = new Uint8Array(readUint32(stream.prefix, 1));
    stream.filled = 0;
    return next;
  }

  #widen(): void {
    this.#output.frame(FRAME.windowUpdate, { flags: 0, stream: 0 }, uint32(this.#received));
    this.#received = 0;
  }

  #planWrite(): void {
    if (this.#isWritePlanned) return;
    this.#isWritePlanned = true;
    process.nextTick(() => this.#write());
  }

  #write(): void {
    this.#isWritePlanned = false;
    const chunks = this.#output.take();
    if (chunks.length > 1) this.#socket.cork();
    for (const chunk of chunks) this.#socket.write(chunk);
    if (chunks.length > 1) this.#socket.uncork();
  }

  #lost(): void {
    this.isLost = true;
    for (const { listener } of this.#streams.values()) listener.ended(-1);
    this.#streams.clear();
  }
}

function uint32(value: number): Uint8Array {
  return Uint8Array.of(value >>> 24, value >>> 16, value >>> 8, value);
}
