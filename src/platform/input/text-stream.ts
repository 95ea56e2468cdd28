// Streams of text of any length, in chunks or lines. They have the same encodings as whole texts, gzipped or not.
import { Readable } from "node:stream";
import { encodingOf, isGzip, SNIFF_BYTES } from "./encoding.ts";
import { inputErrorOf } from "./input-error.ts";

const CHUNK_BYTES = 256 * 1024;

/** The lines of a text, without their ends. Ending the loop early closes `source`. Throws InputError. */
export async function* textLines(source: AsyncIterable<Buffer>): AsyncGenerator<string, void, undefined> {
  let rest = "";
  for await (const chunk of textPieces(source)) {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) yield withoutReturn(line);
  }
  if (rest !== "") yield withoutReturn(rest);
}

/** A text in arbitrary chunks; its lines may end with "\r\n". Ending the loop early closes `source`. Throws InputError. */
export async function* textPieces(source: AsyncIterable<Buffer>): AsyncGenerator<string, void, undefined> {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  try {
    for await (const chunk of withWholeHead(inflated(source))) {
      decoder ??= new TextDecoder(encodingOf(chunk), { fatal: true });
      yield decoder.decode(chunk, { stream: true });
    }
  } catch (error) {
    throw inputErrorOf(error);
  }
}

/** The same bytes, with a first chunk that is long enough to detect the format: a pipe may deliver one byte at a time. */
async function* withWholeHead(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer, void, undefined> {
  let head: Buffer | undefined = Buffer.alloc(0);
  for await (const chunk of source) {
    if (head !== undefined) head = Buffer.concat([head, chunk]);
    if (head !== undefined && head.length < SNIFF_BYTES) continue;
    yield head ?? chunk;
    head = undefined;
  }
  if (head !== undefined && head.length > 0) yield head;
}

/** The same bytes, unpacked if they begin as gzip does. */
async function* inflated(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer, void, undefined> {
  const chunks = withWholeHead(source);
  const first = await chunks.next();
  if (first.done === true) return;
  const all = async function* (): AsyncGenerator<Buffer, void, undefined> {
    try {
      yield first.value;
      yield* chunks;
    } finally {
      await chunks.return();
    }
  };
  yield* isGzip(first.value) ? gunzipped(all()) : all();
}

/** A gzip file that was cut off, because its writer was killed, ends there. */
async function* gunzipped(bytes: AsyncGenerator<Buffer>): AsyncGenerator<Buffer, void, undefined> {
  const { createGunzip } = await import("node:zlib"); // most commands do without
  const source = Readable.from(bytes, { objectMode: false });
  const gunzip = createGunzip({ chunkSize: CHUNK_BYTES });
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
