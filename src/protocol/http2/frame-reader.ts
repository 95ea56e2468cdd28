// Splits the incoming byte stream into frames (RFC 9113, §3.4 and §4.1).
import {
  ConnectionError,
  DEFAULT_FRAME_BYTES_MAX,
  ERROR,
  FRAME,
  FRAME_HEAD_BYTES,
  type Frame,
  PREFACE,
  readUint32,
} from "./frames.ts";

const NO_BYTES = new Uint8Array(0);

/** The first frame must be the peer's settings; a client's preface comes before it. */
export class FrameReader {
  private bytes: Uint8Array = NO_BYTES;
  private at = 0;
  private expects: "preface" | "settings" | "frames";

  constructor({ peer }: { readonly peer: "client" | "server" }) {
    this.expects = peer === "client" ? "preface" : "settings";
  }

  /** Appends input. This invalidates previously returned frames. */
  push(bytes: Uint8Array): void {
    const rest = this.bytes.length - this.at;
    if (rest === 0) {
      this.bytes = bytes;
    } else {
      const whole = new Uint8Array(rest + bytes.length);
      whole.set(this.bytes.subarray(this.at));
      whole.set(bytes, rest);
      this.bytes = whole;
    }
    this.at = 0;
  }

  /** Returns the next complete frame, or undefined if more input is needed. Throws ConnectionError. */
  next(): Frame | undefined {
    if (this.expects === "preface" && !this.readPreface()) return undefined;
    const bytes = this.bytes;
    const at = this.at;
    if (bytes.length - at < FRAME_HEAD_BYTES) return this.keepRest();
    const length = ((bytes[at] ?? 0) << 16) | ((bytes[at + 1] ?? 0) << 8) | (bytes[at + 2] ?? 0);
    const type = bytes[at + 3] ?? 0;
    if (length > DEFAULT_FRAME_BYTES_MAX)
      throw new ConnectionError(ERROR.frameSize, `a frame of ${length} bytes is too large`);
    if (this.expects === "settings" && type !== FRAME.settings)
      throw new ConnectionError(ERROR.protocol, "the first frame must be SETTINGS");
    const from = at + FRAME_HEAD_BYTES;
    if (bytes.length - from < length) return this.keepRest();
    this.expects = "frames";
    this.at = from + length;
    return {
      type,
      flags: bytes[at + 4] ?? 0,
      stream: readUint32(bytes, at + 5) & 0x7fff_ffff,
      payload: bytes.subarray(from, from + length),
    };
  }

  /** Drops the frames that were returned. Otherwise each idle connection would keep its last 64 KiB of input. */
  private keepRest(): undefined {
    if (this.at === 0) return;
    this.bytes = this.at === this.bytes.length ? NO_BYTES : new Uint8Array(this.bytes.subarray(this.at));
    this.at = 0;
  }

  private readPreface(): boolean {
    const bytes = this.bytes;
    const length = Math.min(bytes.length, PREFACE.length);
    for (let at = 0; at < length; at++) {
      if (bytes[at] !== PREFACE[at]) throw new ConnectionError(ERROR.protocol, "invalid HTTP/2 connection preface");
    }
    if (length < PREFACE.length) return false;
    this.at = PREFACE.length;
    this.expects = "settings";
    return true;
  }
}
