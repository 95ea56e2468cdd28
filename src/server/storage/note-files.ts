// Stores a member's notes: small, unreplicated files next to the identity file that persist across restarts.
import path from "node:path";
import type { FileSystem } from "../../db/adapters/files/index.ts";
import type { NoteFiles } from "../../db/member/index.ts";

interface NoteHost {
  readonly files: Pick<FileSystem, "exists" | "read">;
  readonly adapters: { replaceFile(file: string, text: string): Promise<void> };
}

/** Disposal waits for pending writes, which could otherwise land in the directory of a replacement member. */
export function openNotes(directory: string, { files, adapters }: NoteHost): NoteFiles & AsyncDisposable {
  /** Pending writes by file name. New content replaces queued content, so writes do not pile up on a slow disk. */
  const queued = new Map<string, { text: string; readonly written: Promise<void> }>();
  let lastWrite = Promise.resolve();
  let isClosed = false;
  return {
    read(name) {
      const file = path.join(directory, name);
      return files.exists(file) ? files.read(file) : undefined;
    },
    write(name, text) {
      if (isClosed) return Promise.resolve();
      const note = queued.get(name) ?? {
        text,
        written: lastWrite.then((): Promise<void> => {
          queued.delete(name);
          return adapters.replaceFile(path.join(directory, name), note.text);
        }),
      };
      note.text = text;
      if (!queued.has(name)) lastWrite = note.written.catch(() => undefined);
      queued.set(name, note);
      return note.written;
    },
    [Symbol.asyncDispose]() {
      isClosed = true;
      return lastWrite;
    },
  };
}
