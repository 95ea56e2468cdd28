// A value that a member keeps for its next start, as a checksum and JSON in a file of its own.
import { crc32c, messageOf } from "../../base/index.ts";
import type { EventLog, NoteFiles } from "./ports.ts";

/** A note only saves time or an operator's command, so a member continues without one that is damaged or not written. */
export class Note<Value> {
  private readonly name: string;
  private readonly files: NoteFiles;
  private readonly log: Pick<EventLog, "warn">;
  private hasFailed = false;

  /** Another form of `Value` needs another name. */
  constructor(name: string, files: NoteFiles, log: Pick<EventLog, "warn">) {
    this.name = name;
    this.files = files;
    this.log = log;
  }

  /** Undefined: there is none, or it is damaged. */
  read(): Value | undefined {
    try {
      const text = this.files.read(this.name);
      return text === undefined ? undefined : parseNote(text);
    } catch (error) {
      this.log.warn({ file: this.name, error: messageOf(error) }, "cannot read a note of the last run; ignoring it");
      return undefined;
    }
  }

  /** Returns before the note is durable. Of several failures in a row, the first is logged. */
  write(value: Value): void {
    this.files.write(this.name, noteText(value)).then(
      () => {
        this.hasFailed = false;
      },
      (error: unknown) => {
        if (!this.hasFailed)
          this.log.warn({ file: this.name, error: messageOf(error) }, "cannot write a note for the next start");
        this.hasFailed = true;
      },
    );
  }
}

/** The content of the file of a note. */
export function noteText(value: unknown): string {
  return lineOf(JSON.stringify(value));
}

/** The value in the file of a note. Throws if that is damaged. */
export function parseNote<Value>(text: string): Value {
  const json = text.slice(text.indexOf(" ") + 1, -1);
  if (text !== lineOf(json)) throw new Error("its checksum is wrong");
  return JSON.parse(json);
}

function lineOf(json: string): string {
  return `${crc32c(new TextEncoder().encode(json)).toString(16)} ${json}\n`;
}
