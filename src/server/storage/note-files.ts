// A member's notes for its next start, as files beside its identity.
import path from "node:path";
import type { FileSystem } from "../../db/adapters/files/index.ts";
import type { NoteFiles } from "../../db/member/index.ts";

interface NoteHost {
  readonly files: Pick<FileSystem, "exists" | "read">;
  readonly adapters: { replaceFile(file: string, text: string): Promise<void> };
}

/** Disposal waits for the writes in flight: a late one could reach the directory of the process's next member. */
export function openNotes(directory: string, { files, adapters }: NoteHost): NoteFiles & AsyncDisposable {
  /** By name. A newer text replaces one that still waits, so a slow disk doesn't let them pile up. */
  const queued = new Map<string, { text: string; readonly written: Promise<void> }>();
  let last = Promise.resolve();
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
        written: last.then((): Promise<void> => {
          queued.delete(name);
          return adapters.replaceFile(path.join(directory, name), note.text);
        }),
      };
      note.text = text;
      if (!queued.has(name)) last = note.written.catch(() => undefined);
      queued.set(name, note);
      return note.written;
    },
    [Symbol.asyncDispose]() {
      isClosed = true;
      return last;
    },
  };
}
