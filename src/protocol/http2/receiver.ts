// The receiving half of a connection: decodes the peer's frames, with every check of RFC 9113 that needs only the
// frames themselves. connection.ts applies the frames to streams. The sending half is sender.ts.
import { FrameReader } from "./frame-reader.ts";
import { ConnectionError, ERROR, FLAG, FRAME, type Frame, readUint32, type Settings, unpadded } from "./frames.ts";
import { HeaderReader, type Headers } from "./header-reader.ts";

/** A decoded frame. Its byte arrays are views that are valid until the next `push`. */
export type DecodedFrame =
  | { readonly type: "headers"; readonly headers: Headers }
  | ReceivedData
  | { readonly type: "reset"; readonly stream: number; readonly code: number }
  | { readonly type: "settings"; readonly settings: Settings }
  | { readonly type: "ping"; readonly payload: Uint8Array }
  | { readonly type: "ping-acknowledgement" }
  | { readonly type: "go-away"; readonly lastStream: number; readonly code: number }
  | ReceivedWindowUpdate
  /** Part of a header block, an acknowledgement of settings, or a frame that is ignored. */
  | { readonly type: "nothing" };

export interface ReceivedData {
  readonly type: "data";
  readonly stream: number;
  readonly bytes: Uint8Array;
  /** The length that counts for flow control, including padding. */
  readonly length: number;
  readonly endStream: boolean;
}

export interface ReceivedWindowUpdate {
  readonly type: "window-update";
  /** The stream ID, or 0 for the connection's window. */
  readonly stream: number;
  readonly increment: number;
}

const NOTHING: DecodedFrame = { type: "nothing" };

export class Receiver {
  private readonly frames: FrameReader;
  private readonly headers: HeaderReader;

  constructor({ peer, headerListBytesMax }: { peer: "client" | "server"; headerListBytesMax: number }) {
    this.frames = new FrameReader({ peer });
    this.headers = new HeaderReader({ bytesMax: headerListBytesMax });
  }

  /** The stream with an incomplete header block, if any. */
  get unfinishedHeaders(): number | undefined {
    return this.headers.unfinished;
  }

  /** Appends input. This invalidates previously returned frames. */
  push(bytes: Uint8Array): void {
    this.frames.push(bytes);
  }

  /**
   * Returns the next frame, or undefined if more input is needed. Throws ConnectionError or HeaderBlockError, after
   * which the connection must be closed.
   */
  next(): DecodedFrame | undefined {
    const frame = this.frames.next();
    if (frame === undefined) return undefined;
    this.headers.requireOrder(frame);
    switch (frame.type) {
      case FRAME.data:
        return decodeData(frame);
      case FRAME.headers:
        requireStream(frame);
        if ((frame.flags & FLAG.priority) !== 0) rejectSelfDependency(frame);
        return headerBlock(this.headers.begin(frame));
      case FRAME.continuation:
        return headerBlock(this.headers.continue(frame));
      case FRAME.priority:
        requireStream(frame);
        requireLength(frame, 5);
        rejectSelfDependency(frame);
        return NOTHING; // RFC 9113 deprecates priorities, and they may be ignored
      case FRAME.resetStream:
        requireStream(frame);
        requireLength(frame, 4);
        return { type: "reset", stream: frame.stream, code: readUint32(frame.payload, 0) };
      case FRAME.settings:
        return decodeSettings(frame);
      case FRAME.ping:
        return decodePing(frame);
      case FRAME.goAway:
        return decodeGoAway(frame);
      case FRAME.windowUpdate:
        requireLength(frame, 4);
        return {
          type: "window-update",
          stream: frame.stream,
          increment: readUint32(frame.payload, 0) & 0x7fff_ffff,
        };
      case FRAME.pushPromise:
        throw new ConnectionError(ERROR.protocol, "PUSH_PROMISE frames are not allowed");
      default:
        return NOTHING; // §4.1: frames of unknown types are ignored
    }
  }
}

function headerBlock(headers: Headers | undefined): DecodedFrame {
  return headers === undefined ? NOTHING : { type: "headers", headers };
}

function decodeData(frame: Frame): DecodedFrame {
  requireStream(frame);
  return {
    type: "data",
    stream: frame.stream,
    bytes: unpadded(frame),
    length: frame.payload.length,
    endStream: (frame.flags & FLAG.endStream) !== 0,
  };
}

function decodeSettings({ flags, stream, payload }: Frame): DecodedFrame {
  if (stream !== 0) throw new ConnectionError(ERROR.protocol, "a SETTINGS frame must use stream 0");
  const isAcknowledgement = (flags & FLAG.ack) !== 0;
  if (payload.length % 6 !== 0 || (isAcknowledgement && payload.length > 0))
    throw new ConnectionError(ERROR.frameSize, "invalid SETTINGS frame length");
  if (isAcknowledgement) return NOTHING;
  const all: [number, number][] = [];
  for (let at = 0; at < payload.length; at += 6)
    all.push([((payload[at] ?? 0) << 8) | (payload[at + 1] ?? 0), readUint32(payload, at + 2)]);
  return { type: "settings", settings: all };
}

function decodePing(frame: Frame): DecodedFrame {
  if (frame.stream !== 0) throw new ConnectionError(ERROR.protocol, "a PING frame must use stream 0");
  requireLength(frame, 8);
  return (frame.flags & FLAG.ack) === 0 ? { type: "ping", payload: frame.payload } : { type: "ping-acknowledgement" };
}

function decodeGoAway({ stream, payload }: Frame): DecodedFrame {
  if (stream !== 0) throw new ConnectionError(ERROR.protocol, "a GOAWAY frame must use stream 0");
  if (payload.length < 8) throw new ConnectionError(ERROR.frameSize, `invalid GOAWAY frame length ${payload.length}`);
  return { type: "go-away", lastStream: readUint32(payload, 0) & 0x7fff_ffff, code: readUint32(payload, 4) };
}

function requireLength({ type, payload }: Frame, length: number): void {
  if (payload.length !== length)
    throw new ConnectionError(ERROR.frameSize, `invalid length ${payload.length} for a frame of type ${type}`);
}

/** RFC 7540, §5.3.1: a stream can't depend on itself. */
function rejectSelfDependency({ flags, stream, payload }: Frame): void {
  const dependency = readUint32(payload, (flags & FLAG.padded) === 0 ? 0 : 1) & 0x7fff_ffff;
  if (dependency === stream) throw new ConnectionError(ERROR.protocol, `stream ${stream} depends on itself`);
}

function requireStream({ type, stream }: Frame): void {
  if (stream === 0) throw new ConnectionError(ERROR.protocol, `a frame of type ${type} must not use stream 0`);
}
