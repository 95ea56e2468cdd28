// Names a file that is of another kind than a page shows, with the command that opens it.
import { concatBytes } from "../../src/base/index.ts";
import { type ExpectedFile, FILE_HEAD_BYTES, wrongKindText } from "../../src/lab/trace/index.ts";
import { chunksOf, decompressed } from "./gunzip.ts";

/** Reads the beginning of a plain or gzipped file. Returns undefined if its kind is expected or unknown. */
export async function wrongKindOf(
  { name, stream }: { readonly name: string; readonly stream: ReadableStream<Uint8Array> },
  expected: ExpectedFile,
): Promise<string | undefined> {
  const chunks = chunksOf(stream);
  let head: Uint8Array = new Uint8Array();
  try {
    for await (const chunk of decompressed(chunks)) {
      head = concatBytes([head, chunk]);
      if (head.length >= FILE_HEAD_BYTES) break;
    }
  } catch {
    // The bytes before the corruption may be enough.
  }
  void chunks.return(undefined);
  return wrongKindText({ name, head }, expected);
}
