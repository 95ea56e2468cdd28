// Standard input, read to its end.
import { BYTES_MAX, InputError, inputErrorOf } from "./input-error.ts";

/**
 * All bytes of standard input. Node makes the descriptor non-blocking, so readFileSync(0) fails with EAGAIN whenever a pipe is empty for
 * a moment; the stream waits for the writer. Throws InputError.
 */
export async function readStandardInput(): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  try {
    for await (const chunk of process.stdin as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      if (bytes > BYTES_MAX) throw new InputError(`larger than ${BYTES_MAX} bytes`);
      chunks.push(chunk);
    }
  } catch (error) {
    throw inputErrorOf(error);
  }
  return Buffer.concat(chunks);
}
