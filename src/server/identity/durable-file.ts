// Crash-safe writes of the small files in a data directory.
import path from "node:path";
import type { FileSystem } from "../../db/adapters/files/index.ts";

/**
 * Atomically replaces a small file, which only its owner can read. `beforeReplacing` may throw to keep the existing
 * file. If a volume is mounted after that callback, the rename fails because the temporary file is missing, so the
 * volume's files are not overwritten.
 */
export function writeDurably(file: string, text: string, files: FileSystem, beforeReplacing?: () => void): void {
  const directory = path.dirname(file);
  const temporary = `${file}.new`;
  files.makeDirectory(directory);
  files.write(temporary, text);
  files.sync(temporary);
  beforeReplacing?.();
  files.rename(temporary, file);
  files.sync(directory);
}
