// The reassembly and decoding of a header block that arrives in several frames (RFC 9113, §4.3).
import { concatBytes } from "../../base/index.ts";
import type { ReceivedField } from "./field-rules.ts";
import { ConnectionError, ERROR, FLAG, FRAME, type Frame, unpadded } from "./frames.ts";
import { HeaderDecoder } from "./hpack/decoder.ts";

const FRAMES_MAX = 64;

/** The headers, or trailers, of one stream. */
export interface Headers {
  readonly stream: number;
  /** Undefined if the header list exceeds the size limit. */
  readonly fields: readonly ReceivedField[] | undefined;
  /** Whether the peer has ended its side of the stream. */
  readonly endStream: boolean;
}

/** Reads all header blocks of a connection, in order, because they share an HPACK dynamic table. */
export class HeaderReader {
  private readonly bytesMax: number;
  private readonly decoder: HeaderDecoder;
  /** An incomplete block. */
  private block:
    | { readonly stream: number; readonly flags: number; readonly parts: Uint8Array[]; bytes: number }
    | undefined;

  /** `bytesMax` limits both the encoded block and the decoded header list. An oversized block is a ConnectionError. */
  constructor({ bytesMax }: { readonly bytesMax: number }) {
    this.bytesMax = bytesMax;
    this.decoder = new HeaderDecoder({ listBytesMax: bytesMax });
  }

  /** The stream with an incomplete header block, if any. */
  get unfinished(): number | undefined {
    return this.block?.stream;
  }

  /** Throws if the frame interrupts a header block. Call this for every frame. */
  requireOrder({ type, stream }: Frame): void {
    if (this.block !== undefined && (type !== FRAME.continuation || stream !== this.block.stream))
      throw new ConnectionError(ERROR.protocol, "a header block was interrupted");
  }

  /** Handles a HEADERS frame. Returns undefined if CONTINUATION frames follow. */
  begin(frame: Frame): Headers | undefined {
    const { stream, flags } = frame;
    const part = unpadded(frame);
    if ((flags & FLAG.endHeaders) !== 0) return this.decode({ stream, flags }, part);
    this.block = { stream, flags, parts: [part.slice()], bytes: part.length };
    return undefined;
  }

  /** Handles a CONTINUATION frame. Returns undefined if the block is still incomplete. */
  continue({ flags, payload }: Frame): Headers | undefined {
    const block = this.block;
    if (block === undefined) throw new ConnectionError(ERROR.protocol, "unexpected CONTINUATION frame");
    block.parts.push(payload.slice());
    block.bytes += payload.length;
    if (block.bytes > this.bytesMax || block.parts.length > FRAMES_MAX)
      throw new ConnectionError(ERROR.enhanceYourCalm, "the header block is too long");
    if ((flags & FLAG.endHeaders) === 0) return undefined;
    this.block = undefined;
    return this.decode(block, concatBytes(block.parts));
  }

  private decode({ stream, flags }: { readonly stream: number; readonly flags: number }, block: Uint8Array): Headers {
    return { stream, fields: this.decoder.decode(block), endStream: (flags & FLAG.endStream) !== 0 };
  }
}
