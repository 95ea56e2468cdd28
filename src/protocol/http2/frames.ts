// The frames of HTTP/2 on the wire (RFC 9113, §4 and §6).

export const FRAME = {
  data: 0,
  headers: 1,
  priority: 2,
  resetStream: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

export const FLAG = { endStream: 0x1, ack: 0x1, endHeaders: 0x4, padded: 0x8, priority: 0x20 } as const;

export const SETTING = {
  headerTableSize: 1,
  enablePush: 2,
  maxConcurrentStreams: 3,
  initialWindowSize: 4,
  maxFrameSize: 5,
  maxHeaderListSize: 6,
} as const;

/** The content of a SETTINGS frame; the ids are those of SETTING, or unknown. */
export type Settings = readonly (readonly [id: number, value: number])[];

/** Error codes (§7). */
export const ERROR = {
  none: 0,
  protocol: 1,
  internal: 2,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refusedStream: 7,
  cancel: 8,
  compression: 9,
  enhanceYourCalm: 11,
} as const;

export const FRAME_HEAD_BYTES = 9;
/** Limits on both sides until settings change them (§6.5.2). */
export const DEFAULT_WINDOW_BYTES = 65_535;
export const DEFAULT_FRAME_BYTES_MAX = 16_384;
export const FRAME_BYTES_LIMIT = 16_777_215;
export const WINDOW_BYTES_LIMIT = 0x7fff_ffff;
export const STREAM_ID_MAX = 0x7fff_ffff;

/** The client connection preface (§3.4). */
export const PREFACE = Uint8Array.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", (character) => character.charCodeAt(0));

/** A protocol error that closes the whole connection (§5.4.1). `code` is one of ERROR. */
export class ConnectionError extends Error {
  override readonly name = "ConnectionError";
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

/** A frame as it arrived. `payload` is a view of the bytes received. */
export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
  readonly payload: Uint8Array;
}

export function readUint32(bytes: Uint8Array, at: number): number {
  const [a = 0, b = 0, c = 0, d = 0] = [bytes[at], bytes[at + 1], bytes[at + 2], bytes[at + 3]];
  return ((a << 24) | (b << 16) | (c << 8) | d) >>> 0;
}

export function uint32(value: number): Uint8Array {
  return Uint8Array.of(value >>> 24, value >>> 16, value >>> 8, value);
}

/** The payload of a frame, without its padding and, in a HEADERS frame, without its priority. */
export function unpadded({ type, flags, payload }: Frame): Uint8Array {
  let from = 0;
  let padding = 0;
  if ((flags & FLAG.padded) !== 0) {
    padding = payload[0] ?? 0;
    from = 1;
  }
  if (type === FRAME.headers && (flags & FLAG.priority) !== 0) from += 5;
  if (from + padding > payload.length)
    throw new ConnectionError(ERROR.protocol, "the padding is longer than its frame");
  return from + padding === 0 ? payload : payload.subarray(from, payload.length - padding);
}
