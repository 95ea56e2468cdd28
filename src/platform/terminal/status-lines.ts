// Shows the progress of a long-running command. The lines are redrawn in place on a terminal, and appended periodically
// to any other stream.
import { printable, printableLines } from "../../base/index.ts";
import { printableInColor } from "./colors.ts";

/** The destination of status lines; standard error in practice. */
export interface DisplayStream {
  readonly isTTY?: boolean | undefined;
  readonly columns?: number | undefined;
  write(text: string): unknown;
}

const REDRAW_MS = 200;
const APPEND_MS = 10_000;

/** Status lines below the permanent output. Call `close` at the end. */
export class StatusLines {
  readonly #stream: DisplayStream;
  #timer: NodeJS.Timeout | undefined;
  /** The number of status lines on the terminal. The cursor is at the end of the last one. */
  #visibleLines = 0;

  constructor(stream: DisplayStream) {
    this.#stream = stream;
  }

  /** The maximum length of a line that doesn't wrap. Undefined if the stream is not a terminal. */
  get width(): number | undefined {
    return this.#stream.isTTY === true ? (this.#stream.columns ?? 80) - 1 : undefined;
  }

  /** Replaces the status lines on a terminal, truncated to its width. Appends them to any other stream. */
  show(lines: readonly string[]): void {
    const { width } = this;
    if (width === undefined) {
      for (const line of lines) this.#stream.write(`${printable(line)}\n`);
      return;
    }
    this.#stream.write(this.#eraseSequence() + lines.map((line) => printable(line).slice(0, width)).join("\n"));
    this.#visibleLines = lines.length;
  }

  /** Shows the result of `render` periodically, until `close`. The timer doesn't keep the process alive. */
  showPeriodically(render: () => readonly string[]): void {
    this.#timer = setInterval(() => this.show(render()), this.width === undefined ? APPEND_MS : REDRAW_MS).unref();
  }

  /** Prints permanent output above the status lines. Colors are kept on a terminal. */
  print(text: string): void {
    this.#erase();
    this.#stream.write(`${this.width === undefined ? printableLines(text) : printableInColor(text)}\n`);
  }

  close(): void {
    clearInterval(this.#timer);
    this.#erase();
  }

  #erase(): void {
    if (this.#visibleLines > 0) this.show([]);
  }

  /** Erases the cursor's line, then each status line above it. */
  #eraseSequence(): string {
    return `\r\u001b[K${"\u001b[A\u001b[K".repeat(Math.max(0, this.#visibleLines - 1))}`;
  }
}

/** A bar such as `[###.....]` with `length` cells, filled to `share` (0 to 1). */
export function progressBar(share: number, length: number): string {
  return `[${"#".repeat(Math.floor(Math.min(1, share) * length)).padEnd(length, ".")}]`;
}
