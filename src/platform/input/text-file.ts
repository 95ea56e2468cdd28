// Reads a whole text file or standard input. Accepts UTF-8 and UTF-16 with an optional byte order mark, LF and CRLF
// line endings, and gzip compression.
import { encodingOf, firstInvalidLine, isGzip } from "./encoding.ts";
import { InputError, inputErrorOf } from "./input-error.ts";
import { DATA_BYTES_MAX, type SizeLimit, tooLarge } from "./limits.ts";
import { readBytes, readStandardInput } from "./whole-input.ts";

interface TextOptions extends SizeLimit {
  /**
   * Whether to reject text that ends in the middle of a character. By default the incomplete character is dropped,
   * because the process that wrote the file may have been killed.
   */
  readonly requiresEnd?: boolean;
}

/** Reads a text file, and converts its line endings to "\n". Throws InputError. */
export function readTextFile(file: string, options: TextOptions = {}): string {
  return decodeTextFile(readBytes(file, options), options);
}

/** Like `readTextFile`, but the name "-" reads standard input. */
export async function readText(file: string, options: Pick<TextOptions, "requiresEnd"> = {}): Promise<string> {
  return file === "-" ? decodeTextFile(await readStandardInput(), options) : readTextFile(file, options);
}

/** Like `readTextFile`, for bytes that the caller has already read. */
export function decodeTextFile(
  bytes: Buffer,
  { bytesMax = DATA_BYTES_MAX, requiresEnd = false }: TextOptions = {},
): string {
  try {
    const plain = isGzip(bytes) ? gunzipWithLimit(bytes, bytesMax) : bytes;
    const text = decodeStrictly(plain, { stream: !requiresEnd });
    return text.includes("\r\n") ? text.replaceAll("\r\n", "\n") : text;
  } catch (error) {
    throw inputErrorOf(error);
  }
}

function decodeStrictly(bytes: Buffer, options: { readonly stream: boolean }): string {
  try {
    return new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes, options);
  } catch (cause) {
    throw new InputError(inputErrorOf(cause).message, { cause, line: firstInvalidLine(bytes) });
  }
}

function gunzipWithLimit(bytes: Buffer, bytesMax: number): Buffer {
  const { gunzipSync } = process.getBuiltinModule("node:zlib"); // loaded lazily, because few commands need it
  try {
    return gunzipSync(bytes, { maxOutputLength: bytesMax });
  } catch (error) {
    throw error instanceof RangeError ? tooLarge(bytesMax) : error;
  }
}
