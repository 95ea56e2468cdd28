// The error for a malformed history, with its line.

/** A history is malformed. `readHistory` catches this error and returns it as a result. */
export class HistoryFormatError extends Error {
  override readonly name = "HistoryFormatError";
  /** The 1-based line number. */
  readonly line: number;
  /** A one-line description of the problem. */
  readonly reason: string;

  constructor(line: number, reason: string) {
    super(`line ${line}: ${reason}`);
    this.line = line;
    this.reason = reason;
  }

  /** The error for a record that gives a field two values. `field` is spelled in the syntax of the file format. */
  static repeatedField(line: number, field: string): HistoryFormatError {
    return new HistoryFormatError(line, `field ${field} occurs twice with different values: remove one`);
  }
}

/** Quotes input text on one line for an error message, and truncates it if it is long. */
export function excerpt(text: string): string {
  const visible = JSON.stringify(text);
  return visible.length <= 60 ? visible : `${visible.slice(0, 50)}..."`;
}
