// Raw HTTP/2 frames from a client, and the server's responses as text.
import {
  encodeHeaders,
  type HeaderField,
  ServerConnection,
  type ServerOptions,
} from "../../src/protocol/http2/index.ts";

/** RFC 9113, §6. */
const TYPES = [
  "DATA",
  "HEADERS",
  "PRIORITY",
  "RST_STREAM",
  "SETTINGS",
  "PUSH_PROMISE",
  "PING",
  "GOAWAY",
  "WINDOW_UPDATE",
  "CONTINUATION",
] as const;
/** RFC 9113, §7. */
const ERRORS = [
  "NO_ERROR",
  "PROTOCOL_ERROR",
  "INTERNAL_ERROR",
  "FLOW_CONTROL_ERROR",
  "SETTINGS_TIMEOUT",
  "STREAM_CLOSED",
  "FRAME_SIZE_ERROR",
  "REFUSED_STREAM",
  "CANCEL",
  "COMPRESSION_ERROR",
  "CONNECT_ERROR",
  "ENHANCE_YOUR_CALM",
] as const;

export const [END_STREAM, ACK, END_HEADERS, PADDED, PRIORITY] = [0x1, 0x1, 0x4, 0x8, 0x20] as const;
export const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");

export type Bytes = readonly number[] | Uint8Array;

/** The bytes of one frame; `type` may be unknown to HTTP/2. */
export function frame(type: (typeof TYPES)[number] | number, stream: number, payload: Bytes = [], flags = 0): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(payload.length, 0, 3);
  head[3] = typeof type === "number" ? type : TYPES.indexOf(type);
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, Uint8Array.from(payload)]);
}

export const uint32 = (value: number): readonly number[] => [
  value >>> 24,
  (value >>> 16) & 0xff,
  (value >>> 8) & 0xff,
  value & 0xff,
];

export const settings = (...values: readonly (readonly [id: number, value: number])[]): Buffer =>
  frame(
    "SETTINGS",
    0,
    values.flatMap(([id, value]) => [0, id, ...uint32(value)]),
  );

/** A header block. Fields are written as "name: value". */
export const block = (...fields: readonly string[]): Uint8Array => encodeHeaders(fields.map(field));

function field(line: string): HeaderField {
  const colon = line.indexOf(": ");
  return { name: line.slice(0, colon), value: line.slice(colon + 2) };
}

/** The headers of a well-formed request, as lines and as a block. */
export const GET = [":method: GET", ":scheme: http", ":path: /"] as const;
export const REQUEST = block(...GET);

/** The frames in `bytes`. */
export function framesOf(bytes: Buffer): readonly ReceivedFrame[] {
  const frames: ReceivedFrame[] = [];
  for (let at = 0; at + 9 <= bytes.length;) {
    const end = at + 9 + bytes.readUIntBE(at, 3);
    const [type = 0, flags = 0] = bytes.subarray(at + 3);
    frames.push({ type, flags, stream: bytes.readUInt32BE(at + 5), payload: bytes.subarray(at + 9, end) });
    at = end;
  }
  return frames;
}

interface ReceivedFrame {
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
  readonly payload: Buffer;
}

/** The frames in `bytes` as text, such as "RST_STREAM 1 PROTOCOL_ERROR" or "DATA 3 END_STREAM". */
export const framesIn = (bytes: Buffer): readonly string[] => framesOf(bytes).map(frameText);

function frameText({ type, flags, stream, payload }: ReceivedFrame): string {
  const name = TYPES[type] ?? "unknown";
  const words: (string | number)[] = stream === 0 ? [name] : [name, stream];
  if (name === "RST_STREAM") words.push(ERRORS[payload.readUInt32BE(0)] ?? "");
  else if (name === "GOAWAY") words.push(ERRORS[payload.readUInt32BE(4)] ?? "");
  else if ((name === "SETTINGS" || name === "PING") && flags & ACK) words.push("ACK");
  else if ((name === "DATA" || name === "HEADERS") && flags & END_STREAM) words.push("END_STREAM");
  return words.join(" ");
}

/** A client in memory. The server responds to every complete request with a body of two bytes. */
export class FrameClient {
  readonly connection: ServerConnection;

  constructor(options: Partial<ServerOptions> = {}, greeting: readonly Uint8Array[] = [PREFACE, settings()]) {
    this.connection = new ServerConnection({
      opened: (stream) => ({
        data: () => undefined,
        ended: () => {
          stream.sendHeaders(block(":status: 200"));
          stream.sendData(Buffer.from("ok"));
          stream.end();
        },
        cancelled: () => undefined,
        drained: () => undefined,
      }),
      outputReady: () => undefined,
      ...options,
    });
    this.send(...greeting);
  }

  /** Sends bytes, and returns the response frames as text. */
  send(...sent: readonly Uint8Array[]): readonly string[] {
    return framesIn(this.sendRaw(...sent));
  }

  /** Sends bytes, and returns the raw response. */
  sendRaw(...sent: readonly Uint8Array[]): Buffer {
    this.connection.receive(Buffer.concat(sent));
    return Buffer.concat(this.connection.takeOutput());
  }
}
