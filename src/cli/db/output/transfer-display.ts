// The progress bar of a transfer. It is drawn only on a terminal.
import { formatBytes } from "../units.ts";

/** The output stream, usually standard error. */
interface DisplayStream {
  readonly isTTY?: boolean | undefined;
  write(text: string): unknown;
}

interface Progress {
  /** The label of the bar, if the transfer has several phases. Each phase counts its bytes from 0. */
  readonly phase?: string;
  readonly doneBytes: number;
  readonly totalBytes: number;
}

const REDRAW_MS = 100;
const BAR_WIDTH = 30;
const CLEAR_LINE = "\r\u001b[K";

export class TransferDisplay {
  readonly #stream: DisplayStream;
  readonly #now: () => number;
  #startMs: number;
  #phase: string | undefined;
  #lastRenderMs = Number.NEGATIVE_INFINITY;

  constructor(stream: DisplayStream, now: () => number = () => performance.now()) {
    this.#stream = stream;
    this.#now = now;
    this.#startMs = now();
  }

  show({ phase, doneBytes, totalBytes }: Progress): void {
    const nowMs = this.#now();
    if (phase !== this.#phase) {
      this.#phase = phase;
      this.#startMs = nowMs;
    }
    if (this.#stream.isTTY !== true || nowMs - this.#lastRenderMs < REDRAW_MS) return;
    this.#lastRenderMs = nowMs;
    const fraction = totalBytes === 0 ? 1 : doneBytes / totalBytes;
    const filled = Math.round(fraction * BAR_WIDTH);
    const bar = `${"#".repeat(filled)}${"-".repeat(BAR_WIDTH - filled)}`;
    const rate = doneBytes / Math.max(0.001, (nowMs - this.#startMs) / 1000);
    const label = phase === undefined ? "" : `${phase} `;
    this.#stream.write(
      `${CLEAR_LINE}${label}[${bar}] ${Math.floor(fraction * 100)}%  ${formatBytes(doneBytes)} of ${formatBytes(totalBytes)}  ${formatBytes(Math.round(rate))}/s`,
    );
  }

  close(): void {
    if (this.#stream.isTTY === true && this.#lastRenderMs !== Number.NEGATIVE_INFINITY) this.#stream.write(CLEAR_LINE);
    this.#lastRenderMs = Number.NEGATIVE_INFINITY;
  }
}
