// Splits a replica's output into lines of bounded length.

/** Longer lines are truncated, with a note of how many characters were omitted. */
export const LINE_CHARACTERS_MAX = 4000;

/** State lines may be longer, because a truncated one can't be parsed. */
const STATE_LINE_CHARACTERS_MAX = 64 * 1024;
const STATE_LINE_PREFIX = '{"keelson"';

/** Reassembles a stream's chunks into lines, in bounded memory. */
export class LineSplitter {
  #rest = "";
  #leftOut = 0;

  /** Takes the next chunk. Returns the lines that it completes, without their newlines. */
  push(chunk: string): readonly string[] {
    const parts = chunk.split("\n");
    const last = parts.pop() ?? "";
    const lines = parts.map((part) => {
      this.#append(part);
      return this.#take();
    });
    this.#append(last);
    return lines;
  }

  /** The text after the last newline; undefined if there is none. */
  end(): string | undefined {
    return this.#rest === "" ? undefined : this.#take();
  }

  #append(text: string): void {
    const isStateLine =
      this.#rest === "" ? text.startsWith(STATE_LINE_PREFIX) : this.#rest.startsWith(STATE_LINE_PREFIX);
    const room = (isStateLine ? STATE_LINE_CHARACTERS_MAX : LINE_CHARACTERS_MAX) - this.#rest.length;
    this.#rest += text.slice(0, room);
    this.#leftOut += Math.max(0, text.length - room);
  }

  #take(): string {
    const line = this.#rest.endsWith("\r") ? this.#rest.slice(0, -1) : this.#rest;
    const note = this.#leftOut === 0 ? "" : ` ... (${this.#leftOut} characters left out)`;
    this.#rest = "";
    this.#leftOut = 0;
    return line + note;
  }
}
