// Finds a keyframe to start reading at, using the index at the end of a trace. A trace without an index is read from
// the start.
import type { FileHandle } from "node:fs/promises";
import { promisify } from "node:util";
import { gunzip } from "node:zlib";
import { parseTraceLine, type TraceIndex } from "../../../lab/trace/index.ts";

/** The position at which reading resumes. */
export interface SeekPoint {
  /** In bytes: the keyframe's line, or the gzip member that begins with it. */
  readonly offset: number;
  readonly at: number;
  /** The number of events before it. */
  readonly events: number;
  /** The trace's first line. */
  readonly runLine: string;
}

const inflate = promisify(gunzip);

/** Enough for an index of several thousand keyframes. If the index is larger, the trace is read from the start. */
const TAIL_BYTES = 512 * 1024;
const HEAD_BYTES = 1024 * 1024;
/** If the head or the tail decompresses to more than this, the trace is streamed from the start. */
const UNPACKED_BYTES_MAX = 64 * HEAD_BYTES;

const GZIP_MAGIC = Buffer.from([0x1f, 0x8b, 0x08]);
const KEYFRAME_BEGIN = Buffer.from('{"type":"keyframe"');

/**
 * The last keyframe before a time. Undefined if there is none, if the trace has no index, or if the file is not
 * seekable.
 */
export async function findSeekPoint(handle: FileHandle, fromMs: number): Promise<SeekPoint | undefined> {
  const stat = await handle.stat();
  if (!stat.isFile()) return undefined;
  const tail = await bytesAt(handle, { from: Math.max(0, stat.size - TAIL_BYTES), count: TAIL_BYTES });
  const head = await bytesAt(handle, { from: 0, count: HEAD_BYTES });
  const isGzipped = head[0] === 0x1f && head[1] === 0x8b;
  const index = isGzipped ? await gzippedIndex(tail) : parseIndex(tail.toString("utf8"));
  const keyframe = index?.keyframes.findLast(({ at, offset }) => at < fromMs && offset < stat.size);
  if (keyframe === undefined) return undefined;
  // The offsets are invalid if the file was later compressed, decompressed or saved with other line endings. Such a
  // file is read from the start.
  const expected = isGzipped ? GZIP_MAGIC : KEYFRAME_BEGIN;
  const found = await bytesAt(handle, { from: keyframe.offset, count: expected.length });
  if (!found.equals(expected)) return undefined;
  const runLine = firstLine(isGzipped ? await decompressHead(head) : head);
  return runLine === undefined ? undefined : { ...keyframe, runLine };
}

async function bytesAt(
  handle: FileHandle,
  { from, count }: { readonly from: number; readonly count: number },
): Promise<Buffer> {
  const { buffer, bytesRead } = await handle.read({ buffer: Buffer.alloc(count), position: from });
  return buffer.subarray(0, bytesRead);
}

/**
 * The index is alone in the last gzip member. Tries each gzip magic number from the end, until one starts a valid
 * member.
 */
async function gzippedIndex(tail: Buffer): Promise<TraceIndex | undefined> {
  for (
    let start = tail.lastIndexOf(GZIP_MAGIC);
    start >= 0;
    start = start === 0 ? -1 : tail.lastIndexOf(GZIP_MAGIC, start - 1)
  ) {
    try {
      return parseIndex(
        (await inflate(tail.subarray(start), { maxOutputLength: UNPACKED_BYTES_MAX })).toString("utf8"),
      );
    } catch {
      // The magic number occurred by chance inside compressed data.
    }
  }
  return undefined;
}

function parseIndex(text: string): TraceIndex | undefined {
  const line = text.trimEnd().split("\n").at(-1) ?? "";
  const parsed = parseTraceLine(line);
  return parsed.kind === "index" ? parsed.index : undefined;
}

/**
 * Decompresses the start of the file. Returns an empty buffer if it is corrupt or too large; the sequential read then
 * reports any corruption.
 */
async function decompressHead(head: Buffer): Promise<Buffer> {
  // Z_SYNC_FLUSH returns partial output, although the member continues beyond this chunk.
  return inflate(head, { finishFlush: 2, maxOutputLength: UNPACKED_BYTES_MAX }).catch(() => Buffer.alloc(0));
}

function firstLine(bytes: Buffer): string | undefined {
  const end = bytes.indexOf(0x0a);
  return end < 0 ? undefined : bytes.toString("utf8", 0, end);
}
