// Limits how much of a replica's output is logged, per second and per run.

/** The maximum number of lines and characters to log for one replica. */
export interface OutputLimits {
  readonly linesPerSecondMax: number;
  readonly linesPerRunMax: number;
  readonly charactersPerSecondMax: number;
  readonly charactersPerRunMax: number;
}

/** High enough for a replica that logs every message, but low enough that runaway output cannot fill the disk. */
export const DEFAULT_OUTPUT_LIMITS: OutputLimits = {
  linesPerSecondMax: 2000,
  linesPerRunMax: 50_000,
  charactersPerSecondMax: 250_000,
  charactersPerRunMax: 4_000_000,
};

/** Accepts a replica's lines up to the limits, and counts the dropped lines. */
export class OutputLimiter {
  readonly #limits: OutputLimits;
  #second = -1;
  #inSecond = { lines: 0, characters: 0 };
  readonly #inRun = { lines: 0, characters: 0 };
  #droppedLines = 0;

  constructor(limits: OutputLimits) {
    this.#limits = limits;
  }

  /** Whether a line of this length, printed at `at` (ms since the run began), is kept. */
  admits({ at, characters }: { readonly at: number; readonly characters: number }): boolean {
    const second = Math.floor(at / 1000);
    if (second !== this.#second) {
      this.#second = second;
      this.#inSecond = { lines: 0, characters: 0 };
    }
    if (!this.#fits(characters)) {
      this.#droppedLines += 1;
      return false;
    }
    for (const usage of [this.#inSecond, this.#inRun]) {
      usage.lines += 1;
      usage.characters += characters;
    }
    return true;
  }

  /** How many lines were left out since the last call. */
  takeDroppedCount(): number {
    const dropped = this.#droppedLines;
    this.#droppedLines = 0;
    return dropped;
  }

  #fits(characters: number): boolean {
    const { linesPerSecondMax, linesPerRunMax, charactersPerSecondMax, charactersPerRunMax } = this.#limits;
    return (
      this.#inSecond.lines < linesPerSecondMax &&
      this.#inRun.lines < linesPerRunMax &&
      this.#inSecond.characters + characters <= charactersPerSecondMax &&
      this.#inRun.characters + characters <= charactersPerRunMax
    );
  }
}
