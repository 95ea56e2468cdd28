// Splits a replica's output into lines of bounded length.

/** Longer lines are truncated, with a note of how many characters were omitted. */
export const LINE_CHARACTERS_MAX = 4000;

/** State lines may be longer, because a truncated one can't be parsed. */
const STATE_LINE_CHARACTERS_MAX = 64 * 1024;
const STATE_LINE_PREFIX = '{"keelson"';

/** Reassembles a stream's chunks into lines, in bounded memory. */
export class LineSplitter {
  #partialLine = "";
  #omittedCharacters = 0;

  /** Takes the next chunk. Returns the lines that it completes, without their newlines. */
  push(chunk: string): readonly string[] {
    const parts = chunk.split("\n");
    const last = parts.pop() ?? "";
    const lines = parts.map((part) => {
      this.#append(part);
      return this.#takeLine();
    });
    this.#append(last);
    return lines;
  }

  /** The text after the last newline; undefined if there is none. */
  end(): string | undefined {
    return this.#partialLine === "" ? undefined : this.#takeLine();
  }

  #append(text: string): void {
    const isStateLine =
      this.#partialLine === "" ? text.startsWith(STATE_LINE_PREFIX) : this.#partialLine.startsWith(STATE_LINE_PREFIX);
    const remaining = (isStateLine ? STATE_LINE_CHARACTERS_MAX : LINE_CHARACTERS_MAX) - this.#partialLine.length;
    this.#partialLine += text.slice(0, remaining);
    this.#omittedCharacters += Math.max(0, text.length - remaining);
  }

  #takeLine(): string {
    const line = this.#partialLine.endsWith("\r") ? this.#partialLine.slice(0, -1) : this.#partialLine;
    const note = this.#omittedCharacters === 0 ? "" : ` ... (${this.#omittedCharacters} characters left out)`;
    this.#partialLine = "";
    this.#omittedCharacters = 0;
    return line + note;
  }
}
