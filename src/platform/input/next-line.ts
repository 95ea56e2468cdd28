// Reads one line from a stream, and leaves the rest for the next reader. For example, a password on standard input may
// be followed by another password or by a value.
import type { Readable } from "node:stream";
import { type Encoding, encodingOf } from "./encoding.ts";
import { inputErrorOf } from "./input-error.ts";
import { tooLarge } from "./limits.ts";

/** A longer password would not fit into a request of the default size. */
const LINE_BYTES_MAX = 4_000_000;

const LINE_FEED: Readonly<Record<Encoding, Buffer>> = {
  "utf-8": Buffer.of(0x0a),
  "utf-16le": Buffer.of(0x0a, 0),
  "utf-16be": Buffer.of(0, 0x0a),
};

/**
 * The byte order mark that is prepended to the rest of the stream, so that the next reader detects the same encoding.
 */
const BYTE_ORDER_MARK: Readonly<Record<Encoding, Buffer>> = {
  "utf-8": Buffer.of(),
  "utf-16le": Buffer.of(0xff, 0xfe),
  "utf-16be": Buffer.of(0xfe, 0xff),
};

/**
 * Reads the next UTF-8 or UTF-16 line, without its line ending. Returns undefined at the end of the stream. The last
 * line may lack its newline. The remaining data stays in the stream, which is paused. Throws InputError.
 */
export async function nextLine(stream: Readable): Promise<string | undefined> {
  try {
    const bytes = await bytesOfLine(stream);
    const line = new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes);
    return line === "" ? undefined : line.replace(/\r?\n?$/, "");
  } catch (error) {
    throw inputErrorOf(error);
  }
}

/** Reads the bytes of the next line, including its line feed, if any. */
async function bytesOfLine(stream: Readable): Promise<Buffer> {
  let bytes = Buffer.alloc(0);
  if (stream.readableEnded) return bytes;
  const { promise, resolve, reject } = Promise.withResolvers<Buffer>();
  const onData = (chunk: Buffer): void => {
    bytes = Buffer.concat([bytes, chunk]);
    const encoding = encodingOf(bytes);
    const end = endOfLine(bytes, LINE_FEED[encoding]);
    if ((end ?? bytes.length) > LINE_BYTES_MAX) {
      stream.destroy();
      return reject(tooLarge(LINE_BYTES_MAX));
    }
    if (end === undefined) return;
    stream.pause();
    stream.unshift(Buffer.concat([BYTE_ORDER_MARK[encoding], bytes.subarray(end)]));
    resolve(bytes.subarray(0, end));
  };
  const finish = (): void => resolve(bytes);
  stream.on("data", onData).once("end", finish).once("error", reject).resume();
  try {
    return await promise;
  } finally {
    stream.off("data", onData).off("end", finish).off("error", reject);
  }
}

/** The offset after the first line feed. In UTF-16, its two bytes may also be the halves of two other characters. */
function endOfLine(bytes: Buffer, lineFeed: Buffer): number | undefined {
  let at = bytes.indexOf(lineFeed);
  while (at >= 0 && at % lineFeed.length !== 0) at = bytes.indexOf(lineFeed, at + 1);
  return at < 0 ? undefined : at + lineFeed.length;
}
