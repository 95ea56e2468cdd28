// The timeline's drawing: lanes with their messages, and the clients' operations below. It has one panel, or several
// with the time between them cut out.
import { type Recording, seconds, type TracedOperation } from "../../../src/lab/explain/index.ts";
import type { TraceNodeId } from "../../../src/lab/trace/index.ts";
import type { Palette } from "../../shared/term-colour.ts";
import { paintAxis, paintCursor } from "../../shared/timeline/axis.ts";
import { type LanesLayout, paintLanes } from "../../shared/timeline/lanes.ts";
import { font } from "../../shared/timeline/shapes.ts";
import { type TimeRange, type TimeScale, xAt } from "../../shared/timeline/time-scale.ts";
import type { MessageIndex } from "../search/message-index.ts";
import type { OperationIndex } from "../search/operation-index.ts";
import { type ArrowsPicture, arrowPathOf, type Highlight, paintArrows } from "./arrows.ts";
import { DetailSelector } from "./detail.ts";
import { paintLabels } from "./labels.ts";
import {
  heightOfRows,
  isOnMore,
  OperationRows,
  operationCapacity,
  operationsThatFit,
  paintLatencySummary,
  paintMore,
  paintOperationLabels,
  paintOperations,
  ROW_HEIGHT,
  rowY,
} from "./operations.ts";
import { paintProbes, paintSpares } from "./remarks.ts";
import { paintVolume } from "./volume.ts";

/** Heights, in px; they add up to the canvas. */
export interface TimelineHeights {
  readonly axis: number;
  readonly lane: number;
  readonly clients: number;
  /** The height of a leader's bar. */
  readonly bar: number;
}

export interface Panel {
  readonly range: TimeRange;
  /** For example, "2. New leader". */
  readonly heading?: string;
  /** The time of its first step, in ms. */
  readonly at?: number;
  readonly isBroken?: boolean;
}

export interface TimelinePicture {
  readonly recording: Recording;
  /** The replicas that have a lane. */
  readonly members: readonly TraceNodeId[];
  readonly index: MessageIndex;
  readonly operationIndex: OperationIndex;
  readonly panels: readonly Panel[];
  readonly width: number;
  readonly heights: TimelineHeights;
  readonly cursorMs: number | undefined;
  readonly highlights: ReadonlyMap<number, Highlight>;
  readonly selectedOperation: number | undefined;
  readonly brokenOperations: ReadonlySet<number>;
  /** Holds 1 for each event that matches the search. Undefined if there is no search. */
  readonly found: Uint8Array | undefined;
  /** The operations to draw, or undefined to draw all of them. */
  readonly onlyOperations: ReadonlySet<number> | undefined;
}

/** The contents of a painted panel, for hit testing. */
export interface PaintedPanel {
  readonly scale: TimeScale;
  /** Messages that are drawn as arrows. */
  readonly rows: readonly number[];
  readonly operations: readonly TracedOperation[];
  readonly operationRows: ReadonlyMap<number, number>;
  readonly arrows: ArrowsPicture;
  /** The height of the client area, if some operations don't fit into it. */
  readonly overflowsAt: number | undefined;
}

const GAP = 14;
/** The height of a leader's bar at the normal type size. */
const BAR_HEIGHT = 18;

/** Lays out the panels. Their widths follow their durations, with a minimum for the heading. */
function layOutPanels(panels: readonly Panel[], width: number): readonly TimeScale[] {
  const availableWidth = width - GAP * (panels.length - 1);
  const weights = panels.map(({ range }) => Math.sqrt(range.to - range.from));
  const totalWeight = weights.reduce((sum, weight) => sum + weight, 0) || 1;
  const even = availableWidth / panels.length;
  let left = 0;
  return panels.map(({ range }, index) => {
    const panelWidth =
      panels.length === 1 ? availableWidth : even * 0.6 + availableWidth * 0.4 * ((weights[index] ?? 0) / totalWeight);
    const scale = { ...range, left, width: panelWidth };
    left += panelWidth + GAP;
    return scale;
  });
}

export function paintTimeline(
  context: CanvasRenderingContext2D,
  palette: Palette,
  picture: TimelinePicture,
  memory: { readonly detail: DetailSelector; readonly rows: OperationRows },
): readonly PaintedPanel[] {
  const { panels, width, heights, members } = picture;
  const height = heights.axis + heights.lane * members.length + heights.clients;
  context.fillStyle = palette.surface;
  context.fillRect(0, 0, width, height);
  const scales = layOutPanels(panels, width);
  return scales.map((scale, index) => {
    context.save();
    context.beginPath();
    context.rect(scale.left, 0, scale.width, height);
    context.clip();
    const panel = panels[index];
    const painted = paintPanel(
      context,
      palette,
      { ...picture, scale, panel },
      panels.length === 1 ? memory : undefined,
    );
    context.restore();
    if (index > 0) {
      context.fillStyle = palette.bg;
      context.fillRect(scale.left - GAP, 0, GAP, height);
    }
    return painted;
  });
}

function paintPanel(
  context: CanvasRenderingContext2D,
  palette: Palette,
  picture: TimelinePicture & { readonly scale: TimeScale; readonly panel: Panel | undefined },
  memory: { readonly detail: DetailSelector; readonly rows: OperationRows } | undefined,
): PaintedPanel {
  const { recording, members, index, scale, panel, heights, cursorMs, highlights, found } = picture;
  const lanesEnd = heights.axis + heights.lane * members.length;
  const bottom = lanesEnd + heights.clients;
  const layout: LanesLayout = {
    scale,
    members,
    top: heights.axis,
    laneHeight: heights.lane,
    barHeight: heights.bar,
    lineWidth: heights.bar / 5,
  };
  const unit = heights.bar / BAR_HEIGHT;
  if (panel?.heading === undefined) {
    const axis = { scale, labelY: heights.axis / 2, lines: { from: heights.axis, to: bottom }, size: 12 * unit };
    paintAxis(context, palette, { ...axis, ...(cursorMs !== undefined && { cursorMs }) });
  } else paintHeading(context, palette, { panel, scale, unit });
  context.fillStyle = palette.line;
  for (let lane = 1; lane <= members.length; lane++) {
    context.fillRect(scale.left, heights.axis + heights.lane * lane - 1, scale.width, 1);
  }
  const labelBoxes = paintLanes(context, palette, recording, layout);
  paintSpares(context, palette, recording, layout);
  paintProbes(context, palette, recording, layout);

  const levelByDensity = (memory?.detail ?? new DetailSelector()).levelAt(
    scale.width / Math.max(1, index.count(scale, found)),
  );
  // A panel that illustrates a diagnosis step must show individual messages, however dense they are.
  const level = levelByDensity === "volume" && panel?.heading !== undefined ? "thin" : levelByDensity;
  const rows = level === "volume" ? [...highlights.keys()] : index.rowsIn(scale, found);
  const { onlyOperations, operationIndex, selectedOperation: selected, brokenOperations: broken } = picture;
  const showsEachOperation =
    onlyOperations !== undefined ||
    operationIndex.count(scale) <= operationCapacity({ height: heights.clients, width: scale.width, unit });
  const area = { scale, unit, top: lanesEnd, height: heights.clients, selected, broken };
  // Above the summary of many operations, only the selected one is drawn.
  const operations = (showsEachOperation || selected !== undefined ? operationIndex.operationsIn(scale) : []).filter(
    ({ invoked: { operation } }) =>
      showsEachOperation ? (onlyOperations?.has(operation) ?? true) : operation === selected,
  );
  const operationRows = (memory?.rows ?? new OperationRows()).assign(operations, area);
  const clientY = (row: number): number | undefined => {
    const operationRow = operationRows.get(highlights.get(row)?.operation ?? recording.sendOf(row)?.operation ?? -1);
    return operationRow === undefined ? undefined : rowY({ top: lanesEnd, unit }, operationRow);
  };
  const arrows = { recording, layout, rows, highlights, isDense: level !== "arrows", clientY };
  const nodeIndexes = members.map((member) => recording.nodeIndexOf(member));
  if (level === "volume") paintVolume(context, palette, { times: index.timesOf(found), layout, nodeIndexes });
  const clients = { ...area, rows: operationRows };
  const shown = operationsThatFit(operations, clients);
  // The comparison view has no client area.
  const overflows = shown.length < operations.length && heights.clients > 0;
  if (overflows) paintMore(context, palette, operations.length - shown.length, area);
  paintOperations(context, palette, shown, clients);
  if (!showsEachOperation) {
    const above = shown.length * ROW_HEIGHT * unit;
    paintLatencySummary(context, palette, operationIndex, {
      ...area,
      top: lanesEnd + above,
      height: area.height - above,
    });
  }
  paintViolations(context, palette, { recording, scale, to: lanesEnd, from: heights.axis });
  if (cursorMs !== undefined && cursorMs >= scale.from && cursorMs <= scale.to) {
    const from = panel?.heading === undefined ? heights.axis / 2 - 10 * unit : heights.axis;
    const label = panel?.heading === undefined ? seconds(cursorMs) : undefined;
    const cursor = { scale, ms: cursorMs, from, to: bottom, size: 12 * unit };
    paintCursor(context, palette, { ...cursor, ...(label !== undefined && { label }) });
  }
  paintArrows(context, palette, arrows);
  paintLabels(context, palette, arrows, labelBoxes);
  paintOperationLabels(context, palette, shown, clients);
  return {
    scale,
    rows,
    operations: shown,
    operationRows,
    arrows,
    overflowsAt: overflows ? heights.clients : undefined,
  };
}

function paintHeading(
  context: CanvasRenderingContext2D,
  palette: Palette,
  { panel, scale, unit }: { readonly panel: Panel; readonly scale: TimeScale; readonly unit: number },
): void {
  context.textAlign = "left";
  context.textBaseline = "alphabetic";
  context.font = font({ size: 13.5 * unit, weight: 650 });
  context.fillStyle = panel.isBroken === true ? palette.bad : palette.ink;
  // If the heading doesn't fit, show only its step numbers.
  const { heading = "" } = panel;
  const numbers = heading.replaceAll(/(\d+)[^,]*/g, "$1");
  const fits = context.measureText(heading).width <= scale.width - 8;
  context.fillText(fits ? heading : numbers, scale.left + 8, 20 * unit);
  context.font = font({ size: 12 * unit });
  context.fillStyle = palette.ink3;
  context.fillText(seconds(panel.at ?? scale.from), scale.left + 8, 38 * unit);
}

function paintViolations(
  context: CanvasRenderingContext2D,
  palette: Palette,
  {
    recording,
    scale,
    from,
    to,
  }: { readonly recording: Recording; readonly scale: TimeScale; from: number; to: number },
): void {
  context.fillStyle = palette.bad;
  for (const { violation } of recording.violations) {
    if (violation.at < scale.from || violation.at > scale.to) continue;
    context.fillRect(Math.min(xAt(scale, violation.at), scale.left + scale.width - 2) - 1, from, 2, to - from);
  }
}

/** Finds the message or operation at a point. For the line of hidden operations, returns the height that they need. */
export function hitTest(
  { scale, rows, operations, operationRows, arrows, overflowsAt }: PaintedPanel,
  { x, y }: { readonly x: number; readonly y: number },
): { readonly row: number } | { readonly operation: TracedOperation } | { readonly clientsHeight: number } | undefined {
  const { recording, layout } = arrows;
  const lanesEnd = layout.top + layout.laneHeight * (layout.members ?? recording.replicas).length;
  if (y > lanesEnd) {
    const unit = layout.barHeight / BAR_HEIGHT;
    if (overflowsAt !== undefined && isOnMore(y, { unit, top: lanesEnd, height: overflowsAt }))
      return { clientsHeight: heightOfRows({ rows: operationRows, unit }) };
    const operation = operations.find(({ invoked, returned }) => {
      const line = rowY({ top: lanesEnd, unit }, operationRows.get(invoked.operation) ?? 0);
      const [from, to] = [xAt(scale, invoked.at), xAt(scale, returned?.at ?? scale.to)];
      return y > line - 6 && y < line + ROW_HEIGHT * unit - 6 && x >= from - 4 && x <= Math.max(to, from + 110) + 4;
    });
    return operation === undefined ? undefined : { operation };
  }
  let [nearest, least] = [-1, 7];
  for (const row of new Set([...arrows.highlights.keys(), ...rows])) {
    const path = arrowPathOf(arrows, row);
    if (path === undefined) continue;
    const [dx, dy] = [path.toX - path.fromX, path.toY - path.fromY];
    const fraction = ((x - path.fromX) * dx + (y - path.fromY) * dy) / (dx * dx + dy * dy || 1);
    if (fraction < -0.05 || fraction > 1.05) continue;
    const distance = Math.hypot(path.fromX + fraction * dx - x, path.fromY + fraction * dy - y);
    if (distance < least) [nearest, least] = [row, distance];
  }
  return nearest < 0 ? undefined : { row: nearest };
}
