// Gzip decompression in the browser. Our traces have several gzip members, which DecompressionStream rejects, so each
// is decompressed separately.

/** The length of a gzip header. Its bytes are nearly constant, so they are unlikely to occur in compressed data. */
const HEADER_BYTES = 10;

/** The chunks of a stream. Safari can't iterate over a ReadableStream. */
export async function* chunksOf(stream: ReadableStream<Uint8Array>): AsyncGenerator<Uint8Array> {
  const reader = stream.getReader();
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value;
  } finally {
    // Release the source if the consumer stopped early.
    await reader.cancel().catch(() => {});
  }
}

export function isGzip(bytes: Uint8Array): boolean {
  return bytes[0] === 0x1f && bytes[1] === 0x8b;
}

/** Decompresses a stream if it is gzipped. On corrupt data, it yields everything up to that point and throws TypeError. */
export async function* decompressed(chunks: AsyncGenerator<Uint8Array>): AsyncGenerator<Uint8Array> {
  const first = await chunks.next();
  if (first.done) return;
  const all = async function* (): AsyncGenerator<Uint8Array> {
    yield first.value;
    yield* chunks;
  };
  yield* isGzip(first.value) ? gunzip(all()) : all();
}

async function* gunzip(compressed: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const parts = splitMembers(compressed);
  let next = await parts.next();
  while (!next.done) {
    const member = new ReadableStream<BufferSource>({
      async pull(controller) {
        if (next.done) return controller.close();
        controller.enqueue(next.value.bytes);
        next = await parts.next();
        if (next.done || next.value.startsMember) controller.close();
      },
    });
    yield* chunksOf(member.pipeThrough(new DecompressionStream("gzip")));
  }
}

interface Part {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** A new member begins with these bytes. */
  readonly startsMember: boolean;
}

async function* splitMembers(compressed: AsyncIterable<Uint8Array>): AsyncGenerator<Part> {
  let rest = new Uint8Array(0);
  let startsMember = true;
  for await (const chunk of compressed) {
    const bytes = new Uint8Array(rest.length + chunk.length);
    bytes.set(rest);
    bytes.set(chunk, rest.length);
    let from = 0;
    for (let offset = findHeader(bytes, 1); offset > 0; offset = findHeader(bytes, offset + 1)) {
      yield { bytes: bytes.slice(from, offset), startsMember };
      [from, startsMember] = [offset, true];
    }
    // A header may span two chunks.
    const to = Math.max(from, bytes.length - HEADER_BYTES + 1);
    if (to > from) {
      yield { bytes: bytes.slice(from, to), startsMember };
      startsMember = false;
    }
    rest = bytes.slice(to);
  }
  if (rest.length > 0) yield { bytes: rest, startsMember };
}

/** The offset of the first gzip header at or after `from`, or -1 (RFC 1952, 2.3). */
function findHeader(bytes: Uint8Array, from: number): number {
  for (let offset = bytes.indexOf(0x1f, from); offset >= 0; offset = bytes.indexOf(0x1f, offset + 1)) {
    if (offset + HEADER_BYTES > bytes.length) return -1;
    const [flags = 0, extra = 0, system = 0] = [bytes[offset + 3], bytes[offset + 8], bytes[offset + 9]];
    const isHeader = bytes[offset + 1] === 0x8b && bytes[offset + 2] === 8 && [0, 8].includes(flags);
    if (isHeader && [0, 2, 4].includes(extra) && (system <= 19 || system === 255)) return offset;
  }
  return -1;
}
