// A whole text, from a file or standard input: in UTF-8 or UTF-16, with or without a byte order mark, with either line
// ending, gzipped or not.
import { encodingOf, firstInvalidLine, isGzip } from "./encoding.ts";
import { InputError, inputErrorOf } from "./input-error.ts";
import { DATA_BYTES_MAX, type SizeLimit, tooLarge } from "./limits.ts";
import { readBytes, readStandardInput } from "./whole-input.ts";

interface TextOptions extends SizeLimit {
  /**
   * Refuses a text that ends within a character. By default that character is left out: the writer may have been
   * killed.
   */
  readonly requiresEnd?: boolean;
}

/** The text of a file; its lines end with "\n". Throws InputError. */
export function readTextFile(file: string, options: TextOptions = {}): string {
  return decodeTextFile(readBytes(file, options), options);
}

/** As readTextFile; "-" is standard input. */
export async function readText(file: string, options: Pick<TextOptions, "requiresEnd"> = {}): Promise<string> {
  return file === "-" ? decodeTextFile(await readStandardInput(), options) : readTextFile(file, options);
}

/** As readTextFile, for the bytes of a file that the caller has read. */
export function decodeTextFile(
  bytes: Buffer,
  { bytesMax = DATA_BYTES_MAX, requiresEnd = false }: TextOptions = {},
): string {
  try {
    const plain = isGzip(bytes) ? gunzipped(bytes, bytesMax) : bytes;
    const text = decoded(plain, { stream: !requiresEnd });
    return text.includes("\r\n") ? text.replaceAll("\r\n", "\n") : text;
  } catch (error) {
    throw inputErrorOf(error);
  }
}

function decoded(bytes: Buffer, options: { readonly stream: boolean }): string {
  try {
    return new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes, options);
  } catch (cause) {
    throw new InputError(inputErrorOf(cause).message, { cause, line: firstInvalidLine(bytes) });
  }
}

function gunzipped(bytes: Buffer, bytesMax: number): Buffer {
  const { gunzipSync } = process.getBuiltinModule("node:zlib"); // not imported: most commands do without
  try {
    return gunzipSync(bytes, { maxOutputLength: bytesMax });
  } catch (error) {
    throw error instanceof RangeError ? tooLarge(bytesMax) : error;
  }
}
