// Texts of any length, in pieces or lines: in the same encodings as whole ones, gzipped or not.
import { Readable } from "node:stream";
import { encodingOf, isGzip, SNIFF_BYTES } from "./encoding.ts";
import { inputErrorOf } from "./input-error.ts";

const PIECE_BYTES = 256 * 1024;

/** The lines of a text, without their ends. Ending the loop early closes `source`. Throws InputError. */
export async function* textLines(source: AsyncIterable<Buffer>): AsyncGenerator<string, void, undefined> {
  let rest = "";
  for await (const piece of textPieces(source)) {
    const lines = (rest + piece).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) yield withoutReturn(line);
  }
  if (rest !== "") yield withoutReturn(rest);
}

/** A text, cut anywhere; its lines may end with "\r\n". Ending the loop early closes `source`. Throws InputError. */
export async function* textPieces(source: AsyncIterable<Buffer>): AsyncGenerator<string, void, undefined> {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  try {
    for await (const piece of withWholeHead(inflated(source))) {
      decoder ??= new TextDecoder(encodingOf(piece), { fatal: true });
      yield decoder.decode(piece, { stream: true });
    }
  } catch (error) {
    throw inputErrorOf(error);
  }
}

/** The same bytes in pieces, the first of which is long enough to tell what they are: a pipe may deliver one byte at a time. */
async function* withWholeHead(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer, void, undefined> {
  let head: Buffer | undefined = Buffer.alloc(0);
  for await (const piece of source) {
    if (head !== undefined) head = Buffer.concat([head, piece]);
    if (head !== undefined && head.length < SNIFF_BYTES) continue;
    yield head ?? piece;
    head = undefined;
  }
  if (head !== undefined && head.length > 0) yield head;
}

/** The same bytes, unpacked if they begin as gzip does. */
async function* inflated(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer, void, undefined> {
  const pieces = withWholeHead(source);
  const first = await pieces.next();
  if (first.done === true) return;
  const all = async function* (): AsyncGenerator<Buffer, void, undefined> {
    try {
      yield first.value;
      yield* pieces;
    } finally {
      await pieces.return();
    }
  };
  yield* isGzip(first.value) ? gunzipped(all()) : all();
}

/** A gzip file that was cut off, because its writer was killed, ends there. */
async function* gunzipped(bytes: AsyncGenerator<Buffer>): AsyncGenerator<Buffer, void, undefined> {
  const { createGunzip } = await import("node:zlib"); // most commands do without
  const source = Readable.from(bytes, { objectMode: false });
  const gunzip = createGunzip({ chunkSize: PIECE_BYTES });
  source.on("error", (error) => gunzip.destroy(error));
  source.pipe(gunzip);
  try {
    yield* gunzip;
  } catch (error) {
    if (!isCutOff(error)) throw error;
  } finally {
    source.destroy();
  }
}

function isCutOff(error: unknown): boolean {
  return error instanceof Error && "code" in error && error.code === "Z_BUF_ERROR";
}

function withoutReturn(line: string): string {
  return line.endsWith("\r") ? line.slice(0, -1) : line;
}
