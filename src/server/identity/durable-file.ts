// The small files of a data directory, which a crash must leave whole.
import path from "node:path";
import type { FileSystem } from "../../db/adapters/files/index.ts";

/**
 * Replaces a small file atomically. Only its owner can read it. `beforeReplacing` may throw to keep the present file. A
 * volume that is mounted after that call lacks the temporary file, so its files stay as they are, too.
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
