// A whole text, from a file or standard input: in UTF-8 or UTF-16, with or without a byte order mark, with either line ending, gzipped or not.
import { readFileSync } from "node:fs";
import { encodingOf, isGzip } from "./encoding.ts";
import { BYTES_MAX, InputError, inputErrorOf } from "./input-error.ts";
import { readStandardInput } from "./standard-input.ts";

/** The text of a file; its lines end with "\n". Throws InputError. */
export function readTextFile(file: string): string {
  try {
    return decoded(readFileSync(file));
  } catch (error) {
    throw inputErrorOf(error);
  }
}

/** As readTextFile; "-" is standard input. */
export async function readText(file: string): Promise<string> {
  return file === "-" ? decodeTextFile(await readStandardInput()) : readTextFile(file);
}

/** As readTextFile, for the bytes of a file that the caller has read. */
export function decodeTextFile(bytes: Buffer): string {
  try {
    return decoded(bytes);
  } catch (error) {
    throw inputErrorOf(error);
  }
}

function decoded(bytes: Buffer): string {
  const plain = isGzip(bytes) ? gunzipped(bytes) : bytes;
  if (plain.length > BYTES_MAX) throw new InputError(`larger than ${BYTES_MAX} bytes`);
  // `stream`: a file whose writer was killed may end within a character; that character is left out.
  const text = new TextDecoder(encodingOf(plain), { fatal: true }).decode(plain, { stream: true });
  return text.includes("\r\n") ? text.replaceAll("\r\n", "\n") : text;
}

function gunzipped(bytes: Buffer): Buffer {
  const { gunzipSync } = process.getBuiltinModule("node:zlib"); // not imported: most commands do without
  return gunzipSync(bytes, { maxOutputLength: BYTES_MAX });
}
