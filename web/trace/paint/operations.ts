// Paints client operations from invocation to return. Where they are too dense, it paints the maximum latency and the
// number of unknown outcomes instead.
import type { TracedOperation } from "../../../src/lab/explain/index.ts";
import type { JsonValue } from "../../../src/lab/trace/index.ts";
import type { Palette } from "../../shared/term-colour.ts";
import { font } from "../../shared/timeline/shapes.ts";
import { type TimeScale, xAt } from "../../shared/timeline/time-scale.ts";
import type { OperationIndex } from "../search/operation-index.ts";

/** All sizes here are in px. `unit` scales them, by 1.25 when the user has enlarged the text. */
export const ROW_HEIGHT = 28;
const MORE_HEIGHT = 20;
const COLUMN = 2;

/** The maximum length of a key or value: normally, and where space is short. */
const CHARACTERS_MAX = 16;
const CHARACTERS_FEW = 6;

/** The typical width of an operation. */
const WIDTH = 130;
const ROWS_MIN = 6;

/** The number of operations that can be drawn individually. A few may overflow the last row. */
export function operationCapacity({ height, width, unit }: { height: number; width: number; unit: number }): number {
  return Math.max(ROWS_MIN, height / (ROW_HEIGHT * unit)) * (width / (WIDTH * unit)) * 1.25;
}

/** Assigns visible operations to rows without overlap. An operation keeps its row while the user pans. */
export class OperationRows {
  #rows = new Map<number, number>();

  /** Returns the row of each operation, by its number. The selected operation gets a row that fits, then the broken ones. */
  assign(
    visible: readonly TracedOperation[],
    { scale, unit, height, selected, broken }: Omit<OperationsPicture, "rows">,
  ): ReadonlyMap<number, number> {
    const rows = new Map<number, number>();
    const taken: { readonly from: number; readonly to: number }[][] = [];
    const assignRow = ({ invoked, returned }: TracedOperation, keepsPreviousRow: boolean): void => {
      if (rows.has(invoked.operation)) return;
      // Reserve space for the label, which shifts left near the right edge of the canvas.
      const labelWidth = 7 * unit * labelParts({ invoked, returned }).reduce((sum, { text }) => sum + text.length, 0);
      const from = Math.max(Math.min(xAt(scale, invoked.at), scale.left + scale.width - labelWidth), scale.left);
      const to = Math.max(xAt(scale, returned?.at ?? scale.to), from + labelWidth) + 8;
      const isFree = (row: number): boolean =>
        (taken[row] ?? []).every((other) => other.to <= from || other.from >= to);
      const previousRow = this.#rows.get(invoked.operation);
      if (keepsPreviousRow && (previousRow === undefined || !isFree(previousRow))) return;
      let row = keepsPreviousRow ? (previousRow ?? 0) : 0;
      while (!isFree(row)) row++;
      rows.set(invoked.operation, row);
      taken[row] = [...(taken[row] ?? []), { from, to }];
    };
    const first = visible.filter(({ invoked }) => invoked.operation === selected);
    const second = visible.filter(({ invoked }) => broken.has(invoked.operation));
    for (const { invoked } of [...first, ...second]) {
      const bottom = rowBottom(this.#rows.get(invoked.operation) ?? 0, unit);
      if (bottom > height - MORE_HEIGHT * unit) this.#rows.delete(invoked.operation);
    }
    for (const group of [first, second, visible]) {
      for (const operation of group) assignRow(operation, true);
      for (const operation of group) assignRow(operation, false);
    }
    this.#rows = rows;
    return rows;
  }
}

export interface OperationsPicture {
  readonly scale: TimeScale;
  readonly unit: number;
  readonly top: number;
  readonly height: number;
  readonly rows: ReadonlyMap<number, number>;
  /** The selected operation. `broken` holds the operations that are involved in a violation. */
  readonly selected: number | undefined;
  readonly broken: ReadonlySet<number>;
}

/** The offset from a row's line to its label's centre. Labels are below the line, because arrows come from above. */
const LABEL_OFFSET = 11;

/** The y coordinate of a row's line. */
export function rowY({ top, unit }: { readonly top: number; readonly unit: number }, row: number): number {
  return top + (row * ROW_HEIGHT + 12) * unit;
}

function rowBottom(row: number, unit: number): number {
  return rowY({ top: 0, unit }, row) + (LABEL_OFFSET + 6) * unit;
}

/** Returns the operations whose rows fit. If some don't, space is reserved for an "N more" line. */
export function operationsThatFit(
  operations: readonly TracedOperation[],
  { rows, height, unit }: Pick<OperationsPicture, "rows" | "height" | "unit">,
): readonly TracedOperation[] {
  const above = (bottom: number): readonly TracedOperation[] =>
    operations.filter(({ invoked }) => rowBottom(rows.get(invoked.operation) ?? 0, unit) <= bottom);
  return above(height).length === operations.length ? operations : above(height - MORE_HEIGHT * unit);
}

/** Paints the number of hidden operations, such as "4 more", below the last row, as a link. */
export function paintMore(
  context: CanvasRenderingContext2D,
  palette: Palette,
  count: number,
  { scale, unit, top, height }: Pick<OperationsPicture, "scale" | "unit" | "top" | "height">,
): void {
  context.font = font({ size: 12 * unit, weight: 650 });
  context.textAlign = "left";
  context.textBaseline = "middle";
  context.fillStyle = palette.ink2;
  const [text, x, y] = [`${count} more`, scale.left + 6, top + height - (MORE_HEIGHT / 2 - 1) * unit];
  context.fillText(text, x, y);
  context.fillRect(x, y + 7 * unit, context.measureText(text).width, 1);
}

/** Whether a y coordinate is in the line of `paintMore`. */
export function isOnMore(
  y: number,
  { unit, top, height }: Pick<OperationsPicture, "unit" | "top" | "height">,
): boolean {
  return y >= top + height - MORE_HEIGHT * unit;
}

/** The height of a client area in which all rows fit. */
export function heightOfRows({ rows, unit }: Pick<OperationsPicture, "rows" | "unit">): number {
  return Math.ceil(rowY({ top: 0, unit }, Math.max(...rows.values()) + 1));
}

export function paintOperations(
  context: CanvasRenderingContext2D,
  palette: Palette,
  visible: readonly TracedOperation[],
  { scale, unit, top, rows, selected, broken }: OperationsPicture,
): void {
  for (const { invoked, returned } of visible) {
    const y = rowY({ top, unit }, rows.get(invoked.operation) ?? 0);
    const isBroken = broken.has(invoked.operation);
    const isKnown = returned !== undefined && returned.outcome !== "unknown";
    const [from, to] = [xAt(scale, invoked.at), xAt(scale, returned?.at ?? scale.to)];
    const ink = invoked.operation === selected ? palette.ink : palette.ink3;
    const colour = isBroken ? palette.bad : ink;
    context.strokeStyle = colour;
    context.fillStyle = colour;
    context.lineWidth = isBroken || invoked.operation === selected ? 2.5 : 1.5;
    context.beginPath();
    if (!isKnown) context.setLineDash([1.5, 3]);
    if (from >= scale.left) {
      context.moveTo(from, y - 6);
      context.lineTo(from, y);
    } else context.moveTo(scale.left - 2, y);
    context.lineTo(Math.min(to, scale.left + scale.width + 2), y);
    context.stroke();
    context.setLineDash([]);
    if (isKnown) {
      context.beginPath();
      context.arc(to, y, 3, 0, 2 * Math.PI);
      context.fill();
    }
  }
}

/** Paints the operations' labels. Call this last, so that the labels cover arrows that lead to lower rows. */
export function paintOperationLabels(
  context: CanvasRenderingContext2D,
  palette: Palette,
  visible: readonly TracedOperation[],
  { scale, unit, top, rows, broken }: OperationsPicture,
): void {
  for (const { invoked, returned } of visible) {
    const y = rowY({ top, unit }, rows.get(invoked.operation) ?? 0) + LABEL_OFFSET * unit;
    const isBroken = broken.has(invoked.operation);
    paintLabel(context, palette, { invoked, returned, x: xAt(scale, invoked.at), y, isBroken, scale, unit });
  }
}

function paintLabel(
  context: CanvasRenderingContext2D,
  palette: Palette,
  {
    invoked,
    returned,
    x,
    y,
    isBroken,
    scale,
    unit,
  }: Pick<TracedOperation, "invoked"> & {
    readonly returned: TracedOperation["returned"];
    readonly x: number;
    readonly y: number;
    readonly isBroken: boolean;
    readonly scale: TimeScale;
    readonly unit: number;
  },
): void {
  context.textAlign = "left";
  context.textBaseline = "middle";
  const measureParts = (charactersMax: number) =>
    labelParts({ invoked, returned }, charactersMax).map(({ text, isCode = false, weight = 400 }) => {
      const type = font({ size: (isCode ? 11.5 : 12) * unit, weight, isCode });
      context.font = type;
      return { text, type, weight, width: context.measureText(text).width };
    });
  const spareWidth = (all: readonly { readonly width: number }[]): number =>
    scale.width - all.reduce((sum, { width }) => sum + width, 0) - 4;
  const shortParts = measureParts(CHARACTERS_FEW);
  // The shortest form omits the key, to leave space for the result.
  const parts =
    [measureParts(CHARACTERS_MAX), shortParts].find((all) => spareWidth(all) >= 6) ?? shortParts.toSpliced(2, 1);
  let textX = Math.max(scale.left + 6, Math.min(x, scale.left + spareWidth(parts)));
  context.fillStyle = palette.surface;
  context.fillRect(textX - 2, y - 7 * unit, scale.width - spareWidth(parts), 14 * unit);
  for (const { text, type, weight, width } of parts) {
    context.font = type;
    const ink = weight > 400 ? palette.ink : palette.ink2;
    context.fillStyle = isBroken ? palette.bad : ink;
    context.fillText(text, textX, y);
    textX += width;
  }
}

/** Returns the parts of a label such as "c3 get k19 → 58", or "c5 put k1=7 ?" for an unknown outcome. */
function labelParts(
  { invoked, returned }: Pick<TracedOperation, "invoked"> & { readonly returned: TracedOperation["returned"] },
  charactersMax = CHARACTERS_MAX,
): readonly { readonly text: string; readonly isCode?: boolean; readonly weight?: number }[] {
  const short = (value: JsonValue): string => {
    const text = typeof value === "string" ? value : JSON.stringify(value);
    return text.length <= charactersMax ? text : `${text.slice(0, charactersMax - 1)}…`;
  };
  const { client, name, key, value } = invoked;
  const what = value === undefined ? short(key) : `${short(key)}=${short(value)}`;
  const isKnown = returned !== undefined && returned.outcome !== "unknown";
  const answer = returned?.value;
  return [
    { text: client, weight: 650 },
    { text: ` ${name} ` },
    { text: what, isCode: true },
    ...(isKnown ? [] : [{ text: " ?" }]),
    ...(isKnown && returned.outcome === "fail" ? [{ text: " refused" }] : []),
    ...(isKnown && answer !== undefined
      ? [
          { text: " → " },
          answer === null || answer === "" ? { text: "nothing" } : { text: short(answer), isCode: true },
        ]
      : []),
  ];
}

/**
 * The summary of many operations: a bar for the highest latency in each interval, and the number of unknown outcomes
 * below it.
 */
export function paintLatencySummary(
  context: CanvasRenderingContext2D,
  palette: Palette,
  index: OperationIndex,
  { scale, unit, top, height }: Pick<OperationsPicture, "scale" | "unit" | "top" | "height">,
): void {
  const columns = Math.ceil(scale.width / COLUMN) + 1;
  const slowest = new Float64Array(columns);
  const unknown = new Uint32Array(columns);
  const { invokedAt, returnedAt, isKnown } = index.times;
  for (let operation = 0; operation < invokedAt.length; operation++) {
    const [from = 0, to = 0] = [invokedAt[operation], returnedAt[operation]];
    const column = Math.floor(
      (xAt(scale, isKnown[operation] === 1 || to < scale.to ? to : from) - scale.left) / COLUMN,
    );
    if (column < 0 || column >= columns) continue;
    if (isKnown[operation] === 1) slowest[column] = Math.max(slowest[column] ?? 0, to - from);
    else unknown[column] = (unknown[column] ?? 0) + 1;
  }
  const [maxLatency, mostUnknown] = [Math.max(...slowest, 1), Math.max(...unknown, 1)];
  const chartHeight = Math.max(10, Math.min(90, height - 30 - 38 * unit));
  const base = top + 20 * unit + chartHeight;
  context.font = font({ size: 12 * unit });
  context.textAlign = "left";
  context.textBaseline = "middle";
  context.fillStyle = palette.ink3;
  context.fillText("slowest response", scale.left + 4, top + 10 * unit);
  context.fillText("unknown outcome", scale.left + 4, base + 30 + 10 * unit);
  slowest.forEach((ms, column) => {
    const barHeight = chartHeight * Math.sqrt(ms / maxLatency);
    if (ms > 0) context.fillRect(scale.left + column * COLUMN, base - barHeight, COLUMN - 0.5, barHeight);
  });
  context.fillStyle = palette.ink;
  unknown.forEach((count, column) => {
    const barHeight = 4 + 14 * Math.sqrt(count / mostUnknown);
    if (count > 0) context.fillRect(scale.left + column * COLUMN, base + 10, COLUMN - 0.5, barHeight);
  });
}
