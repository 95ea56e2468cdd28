// The layout of the column view: one column per replica, with the time on the left.

import { escapeControls } from "../../../../course/log/index.ts";
import type { Paint, Style } from "../../../../platform/terminal/index.ts";
import type { ColumnEntry, EntryCell, EntryRole } from "./entries.ts";

/** The options of the column layout. */
export interface ColumnsOptions {
  /** The columns, from left to right. */
  readonly replicas: readonly string[];
  /** Characters in a line. */
  readonly width: number;
  readonly paint: Paint;
  /** Whether to start each row with its event number and the number of heartbeats omitted before it. */
  readonly numbered?: boolean;
}

const TIME_WIDTH = 9;
const NUMBER_WIDTH = 8;
const HEARTBEATS_WIDTH = 7;
const GAP = " │ ";
/** Narrower columns are unreadable, so lines exceed the requested width instead. */
const COLUMN_WIDTH_MIN = 10;
/** Longer text is truncated. The log file has the full text. */
const CELL_LINES_MAX = 6;

/** The lines of the view: a heading, then each entry in one or more lines. */
export function* drawColumns(entries: Iterable<ColumnEntry>, options: ColumnsOptions): Generator<string> {
  const layout = new ColumnLayout(options);
  yield layout.heading();
  for (const entry of entries) yield* layout.draw(entry);
}

/** Draws entries one at a time, for callers that stream them. */
export class ColumnLayout {
  readonly #replicas: readonly string[];
  readonly #columnWidth: number;
  readonly #paint: Paint;
  readonly #numbered: boolean;
  readonly #marginWidth: number;
  readonly #roles = new Map<string, EntryRole>();
  #lastTime = "";

  constructor({ replicas, width, paint, numbered = false }: ColumnsOptions) {
    this.#replicas = replicas;
    this.#paint = paint;
    this.#numbered = numbered;
    this.#marginWidth = numbered ? NUMBER_WIDTH + HEARTBEATS_WIDTH + TIME_WIDTH : TIME_WIDTH;
    const availableWidth = width - this.#marginWidth - GAP.length * replicas.length;
    this.#columnWidth = Math.max(COLUMN_WIDTH_MIN, Math.floor(availableWidth / Math.max(1, replicas.length)));
  }

  /** The heading line. */
  heading(): string {
    const names = this.#replicas.map((replica) =>
      this.#paint("strong", escapeControls(replica).padEnd(this.#columnWidth)),
    );
    const numbers = this.#numbered ? "event".padStart(NUMBER_WIDTH) + " ".repeat(HEARTBEATS_WIDTH) : "";
    return [numbers + "seconds".padStart(TIME_WIDTH), ...names].join(GAP).trimEnd();
  }

  /** The lines of one entry. */
  *draw(entry: ColumnEntry): Generator<string> {
    const margin = this.#formatMargin(entry);
    if (entry.banner !== undefined) {
      const style = entry.type === "violation" ? "bad" : "remark";
      yield `${margin} ${this.#paint(style, `══ ${escapeControls(entry.banner)}`)}`;
      return;
    }
    const columns = this.#replicas.map((replica) =>
      this.#formatColumn(entry.cells.filter((cell) => cell.replica === replica)),
    );
    const height = Math.max(...columns.map((lines) => lines.length), 1);
    for (let row = 0; row < height; row++) {
      const head = row === 0 ? margin : " ".repeat(this.#marginWidth);
      yield [head, ...columns.map((lines) => lines[row] ?? " ".repeat(this.#columnWidth))].join(GAP).trimEnd();
    }
  }

  /** The left margin: event number, omitted heartbeats, and the time unless it repeats the previous one. */
  #formatMargin({ at, number, folded = 0, marked = false }: ColumnEntry): string {
    const time = (at / 1000).toFixed(3).padStart(TIME_WIDTH);
    const shownTime = this.#paint("faint", time === this.#lastTime ? " ".repeat(TIME_WIDTH) : time);
    this.#lastTime = time;
    if (!this.#numbered) return shownTime;
    const shownNumber = `${marked ? ">" : ""}${number ?? ""}`.padStart(NUMBER_WIDTH);
    const shownFolded = (folded === 0 ? "" : `♥${folded}`).padStart(HEARTBEATS_WIDTH - 1);
    return `${this.#paint(marked ? "strong" : "faint", shownNumber)}${this.#paint("faint", shownFolded)} ${shownTime}`;
  }

  /** The lines of one replica's cells, padded and painted. */
  #formatColumn(cells: readonly EntryCell[]): readonly string[] {
    return cells.flatMap((cell) => {
      if (cell.role !== undefined) this.#roles.set(cell.replica, cell.role);
      const style = cellStyle(cell, this.#roles.get(cell.replica));
      const text = cell.tone === "error" ? `! ${cell.text}` : cell.text;
      return this.#wrap(escapeControls(text)).map((line) => {
        const padded = line.padEnd(this.#columnWidth);
        return style === undefined ? padded : this.#paint(style, padded);
      });
    });
  }

  /** Wraps text to the column width, preferably at word boundaries. */
  #wrap(text: string): readonly string[] {
    const width = this.#columnWidth;
    const lines: string[] = [];
    let rest = text.replaceAll("\t", " ").trimEnd();
    while (rest.length > width && lines.length < CELL_LINES_MAX - 1) {
      const end = lineEnd(rest, width);
      lines.push(rest.slice(0, end).trimEnd());
      rest = rest.slice(end).trimStart();
    }
    lines.push(rest.length <= width ? rest : `${rest.slice(0, width - 1)}…`);
    return lines;
  }
}

/** The position at which a long text wraps: at a space, else inside a name like AppendEntries, else at the width. */
function lineEnd(text: string, width: number): number {
  const isSpace = (end: number): boolean => text[end] === " ";
  const isInName = (end: number): boolean => /^(?:[-_/.,:]|[a-z0-9][A-Z])/.test(text.slice(end - 1, end + 1));
  for (const isBoundary of [isSpace, isInName]) {
    for (let end = width; end > width / 2; end--) if (isBoundary(end)) return end;
  }
  return width;
}

function cellStyle({ tone }: EntryCell, role: EntryRole | undefined): Style | undefined {
  if (tone === "error" || tone === "lost") return "bad";
  if (tone === "runner") return "remark";
  switch (role) {
    case "leader":
      return "good";
    case "candidate":
    case "pre-candidate":
    case "paused":
      return "fair";
    case "learner":
      return "remark";
    case "dead":
      return "faint";
    default:
      return undefined;
  }
}
