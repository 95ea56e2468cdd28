// The error for a malformed history, with its line.

/** A history that does not follow its format. Caught by `readHistory`, which gives it back as a value. */
export class HistoryFormatError extends Error {
  override readonly name = "HistoryFormatError";
  /** Line of the file, from 1. */
  readonly line: number;
  /** What is wrong, in words, one line. */
  readonly reason: string;

  constructor(line: number, reason: string) {
    super(`line ${line}: ${reason}`);
    this.line = line;
    this.reason = reason;
  }

  /** The error for a record that gives a field two values. `field` is written as its format does. */
  static repeatedField(line: number, field: string): HistoryFormatError {
    return new HistoryFormatError(line, `field ${field} occurs twice with different values: remove one`);
  }
}

/** A text of a file as it is shown in a reason: one line, cut when long. */
export function excerpt(text: string): string {
  const visible = JSON.stringify(text);
  return visible.length <= 60 ? visible : `${visible.slice(0, 50)}..."`;
}
