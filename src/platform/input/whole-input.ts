// Reads a whole file or standard input, up to a size limit. The size of a regular file is checked in advance. A pipe or
// device has no size and may never end, so it is rejected as soon as it exceeds the limit.
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { open } from "node:fs/promises";
import { inputErrorOf } from "./input-error.ts";
import { DATA_BYTES_MAX, SETTINGS_BYTES_MAX, type SizeLimit, tooLarge } from "./limits.ts";

const CHUNK_BYTES = 64 * 1024;

/** The bytes of a file. Throws InputError. */
export function readBytes(file: string, { bytesMax = DATA_BYTES_MAX }: SizeLimit = {}): Buffer {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(file, "r");
    return readToEnd(descriptor, bytesMax);
  } catch (error) {
    throw inputErrorOf(error);
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** The bytes of a certificate, key or secret. Throws an Error that names the file. */
export function readCredentialFileSync(file: string): Buffer {
  try {
    return readBytes(file, { bytesMax: SETTINGS_BYTES_MAX });
  } catch (error) {
    throw withFileName(file, error);
  }
}

/** As readCredentialFileSync, without blocking the event loop. */
export async function readCredentialFile(file: string): Promise<Buffer> {
  const handle = await open(file);
  try {
    const { size } = await handle.stat();
    return await collect(handle.createReadStream({ autoClose: false }), { size, bytesMax: SETTINGS_BYTES_MAX });
  } catch (error) {
    throw withFileName(file, error);
  } finally {
    await handle.close();
  }
}

/**
 * All bytes of standard input. Node makes the descriptor non-blocking, so readSync fails with EAGAIN whenever a pipe is
 * empty for a moment; the stream waits for the writer. Throws InputError.
 */
export async function readStandardInput(): Promise<Buffer> {
  try {
    return await collect(process.stdin, { size: fstatSync(0).size, bytesMax: DATA_BYTES_MAX });
  } catch (error) {
    throw inputErrorOf(error);
  }
}

function readToEnd(descriptor: number, bytesMax: number): Buffer {
  const { size } = fstatSync(descriptor);
  if (size > bytesMax) throw tooLarge(bytesMax);
  const chunks: Buffer[] = [];
  // A regular file fits into the first chunk, with a spare byte to detect EOF, so it is never copied.
  let chunk = Buffer.allocUnsafe(size + 1);
  let filled = 0;
  for (let total = 0; total <= bytesMax;) {
    const count = readSync(descriptor, chunk, { offset: filled });
    if (count === 0) return chunks.length === 0 ? chunk.subarray(0, total) : Buffer.concat([...chunks, chunk], total);
    total += count;
    filled += count;
    if (filled < chunk.length) continue;
    chunks.push(chunk);
    chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    filled = 0;
  }
  throw tooLarge(bytesMax);
}

async function collect(
  source: AsyncIterable<Buffer>,
  { size, bytesMax }: { readonly size: number; readonly bytesMax: number },
): Promise<Buffer> {
  if (size > bytesMax) throw tooLarge(bytesMax);
  const chunks: Buffer[] = [];
  let total = 0;
  for await (const chunk of source) {
    total += chunk.length;
    if (total > bytesMax) throw tooLarge(bytesMax);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** Adds the file name to an error. Node's open errors are kept: they include the name, and callers check their code. */
function withFileName(file: string, error: unknown): Error {
  const { message, cause } = inputErrorOf(error);
  return cause instanceof Error && "path" in cause ? cause : new Error(`${file}: ${message}`, { cause });
}
