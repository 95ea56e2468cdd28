// A note is a small local file in which a member keeps one value across restarts. It contains a checksum and JSON.
import { crc32c, messageOf } from "../../base/index.ts";
import type { EventLog, NoteFiles } from "./ports.ts";

/**
 * Reads and writes one note. Losing a note costs only time or a manual step by the operator, so read and write errors
 * are logged and otherwise ignored.
 */
export class Note<Value> {
  private readonly name: string;
  private readonly files: NoteFiles;
  private readonly log: Pick<EventLog, "warn">;
  private hasFailed = false;

  /** `name` is the file name. Notes are not versioned, so use a new name if the format of `Value` changes. */
  constructor(name: string, files: NoteFiles, log: Pick<EventLog, "warn">) {
    this.name = name;
    this.files = files;
    this.log = log;
  }

  /** Returns the saved value, or undefined if the file is missing, unreadable or corrupt. */
  read(): Value | undefined {
    try {
      const text = this.files.read(this.name);
      return text === undefined ? undefined : parseNote(text);
    } catch (error) {
      this.log.warn(
        { file: this.name, error: messageOf(error) },
        "cannot read a state file from the previous run; ignoring it",
      );
      return undefined;
    }
  }

  /** Saves the value in the background. Only the first of several consecutive failures is logged. */
  write(value: Value): void {
    this.files.write(this.name, noteText(value)).then(
      () => {
        this.hasFailed = false;
      },
      (error: unknown) => {
        if (!this.hasFailed)
          this.log.warn({ file: this.name, error: messageOf(error) }, "cannot write a state file for the next startup");
        this.hasFailed = true;
      },
    );
  }
}

/** Encodes a value as the content of a note file. */
export function noteText(value: unknown): string {
  return lineOf(JSON.stringify(value));
}

/** Decodes the content of a note file. Throws if the checksum doesn't match. */
export function parseNote<Value>(text: string): Value {
  // The text is "<checksum> <JSON>" and a newline. Rebuilding it from the JSON verifies the checksum.
  const json = text.slice(text.indexOf(" ") + 1, -1);
  if (text !== lineOf(json)) throw new Error("checksum mismatch");
  return JSON.parse(json);
}

function lineOf(json: string): string {
  return `${crc32c(new TextEncoder().encode(json)).toString(16)} ${json}\n`;
}
