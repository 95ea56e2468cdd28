// Names an input file that is of another kind than a command reads, with the command that opens it.
import { closeSync, openSync, readSync, statSync } from "node:fs";
import { constants, gunzipSync } from "node:zlib";
import { type ExpectedFile, FILE_HEAD_BYTES, wrongKindText } from "../../lab/trace/index.ts";
import { ConfigError } from "../flags.ts";

/** Returns the message for a file of another kind. The command's own error is better for a file that is only vague. */
export function wrongKindOf(file: string, { noun, kinds }: ExpectedFile): string | undefined {
  const head = readHead(file);
  return head && wrongKindText({ name: file, head }, { noun, kinds: [...kinds, "vague"] });
}

/** Throws ConfigError for a file of another kind. */
export function rejectWrongKind(file: string, expected: ExpectedFile): void {
  const text = wrongKindOf(file, expected);
  if (text !== undefined) throw new ConfigError(text);
}

/** Returns undefined for a file that is unreadable, and for a pipe, which can be read only once. */
export function readHead(file: string): Buffer | undefined {
  try {
    if (!statSync(file).isFile()) return undefined;
    const buffer = Buffer.alloc(FILE_HEAD_BYTES);
    const descriptor = openSync(file, "r");
    try {
      const head = buffer.subarray(0, readSync(descriptor, buffer));
      return head[0] === 0x1f && head[1] === 0x8b ? gunzipSync(head, { finishFlush: constants.Z_SYNC_FLUSH }) : head;
    } finally {
      closeSync(descriptor);
    }
  } catch {
    return undefined;
  }
}
