// The lanes of a timeline: each member's roles over time. Colour shows the term, shape the role.
import type { LaneSpan, PartitionSpan, Recording } from "../../../src/lab/explain/index.ts";
import type { TraceNodeId } from "../../../src/lab/trace/index.ts";
import { withLearnerSpans } from "../learners.ts";
import { type Palette, termColour } from "../term-colour.ts";
import { type Box, cross, font, hatch } from "./shapes.ts";
import { type TimeScale, xAt } from "./time-scale.ts";

/** The position and size of the lanes. */
export interface LanesLayout {
  readonly scale: TimeScale;
  /** The top of the first lane, and the height of each, in px. */
  readonly top: number;
  readonly laneHeight: number;
  /** The height of a leader's bar, in px. Bars and partitions are labelled if it is at least 16. */
  readonly barHeight: number;
  /** The width of a follower's line, in px. */
  readonly lineWidth: number;
  /** The members to draw. Defaults to all members, in the recording's order. */
  readonly members?: readonly TraceNodeId[];
}

/** The y coordinate of a member's line and bars. */
export function laneY({ top, laneHeight }: Pick<LanesLayout, "top" | "laneHeight">, laneIndex: number): number {
  return top + laneHeight * (laneIndex + 0.5);
}

/**
 * Paints roles, terms, crashes, pauses and partitions, without clearing the canvas. Returns the boxes of their
 * labels, which other labels must avoid.
 */
export function paintLanes(
  context: CanvasRenderingContext2D,
  palette: Palette,
  recording: Recording,
  layout: LanesLayout,
): readonly Box[] {
  const { scale, top, laneHeight, members = recording.replicas } = layout;
  context.save();
  context.beginPath();
  context.rect(scale.left, top, scale.width, laneHeight * members.length);
  context.clip();
  const labelBoxes = [...paintPartitions(context, palette, { recording, layout, members })];
  for (const [laneIndex, member] of members.entries()) {
    const lane = recording.lane(member);
    const first = Math.max(0, lane.indexAt(scale.from));
    const last = lane.indexAt(Math.min(scale.to, recording.endMs));
    const spans = withLearnerSpans(recording, member, lane.spans.slice(first, last + 1)).filter(
      ({ from, to }) => to >= scale.from && from <= scale.to,
    );
    labelBoxes.push(
      ...paintLane(context, palette, { spans, layout, y: laneY(layout, laneIndex), endMs: recording.endMs }),
    );
  }
  context.restore();
  return labelBoxes;
}

/** Whether a role is drawn as a bar. */
export function isBar({ role }: Pick<LaneSpan, "role">): boolean {
  return role === "leader" || role === "candidate" || role === "pre-candidate";
}

/** A span narrower than this is drawn this wide, so that short elections can be seen on a long run. */
const BAR_WIDTH_MIN = 3;
const LABELLED_HEIGHT_MIN = 16;

interface PlacedSpan {
  readonly span: LaneSpan;
  readonly x: number;
  readonly width: number;
}

function paintLane(
  context: CanvasRenderingContext2D,
  palette: Palette,
  {
    spans,
    layout,
    y,
    endMs,
  }: { readonly spans: readonly LaneSpan[]; readonly layout: LanesLayout; readonly y: number; readonly endMs: number },
): readonly Box[] {
  const { scale } = layout;
  // Rectangles much wider than the canvas lose precision, so they are clipped just beyond its edges.
  const [low, high] = [scale.left - 20, scale.left + scale.width + 20];
  const placed = spans.map((span) => {
    const x = Math.max(low, xAt(scale, span.from));
    return { span, x, width: Math.min(high, xAt(scale, Math.min(span.to, endMs))) - x };
  });
  const isDead = ({ span }: PlacedSpan) => span.role === "dead";
  // Before the first span nothing is known.
  let lineFrom = placed[0]?.x ?? low;
  for (const one of placed) {
    const end = one.x + one.width;
    const isLine = !isBar(one.span) && !isDead(one);
    // A long run has thousands of spans narrower than a pixel. They are merged into the next line.
    if (isLine && end - lineFrom < 1) continue;
    if (isLine) paintLine(context, palette, { ...one, x: lineFrom, width: end - lineFrom, layout, y });
    lineFrom = end;
  }
  const labelBoxes: Box[] = [];
  let [lastEnd, lastRole] = [Number.NEGATIVE_INFINITY, ""];
  for (const one of placed) {
    const { x, width, span } = one;
    // On a long run many short elections fall into the same few pixels.
    if (!isBar(span) || (width < 1 && x + BAR_WIDTH_MIN <= lastEnd + 1 && lastRole === span.role)) continue;
    paintBar(context, palette, { ...one, layout, y });
    const label = paintLabel(context, palette, { ...one, layout, y });
    if (label !== undefined) labelBoxes.push(label);
    [lastEnd, lastRole] = [x + Math.max(width, BAR_WIDTH_MIN), span.role ?? ""];
  }
  // Paint the crash markers last, so that they appear on top of the bars.
  for (const one of placed) if (isDead(one)) paintCrashMarker(context, palette, { ...one, layout, y });
  return labelBoxes;
}

type SpanToPaint = PlacedSpan & { readonly layout: LanesLayout; readonly y: number };

function colourOf({ terms }: Palette, { term }: LaneSpan): string {
  return terms[termColour(term)] ?? "";
}

function paintLine(
  context: CanvasRenderingContext2D,
  palette: Palette,
  { span, x, width, layout, y }: SpanToPaint,
): void {
  const { lineWidth } = layout;
  const dashes = { learner: [2.5, 1.5], paused: [1, 1.8] }[span.role as string];
  context.globalAlpha = 0.8;
  if (dashes === undefined) {
    // Use a rectangle, which paints several times faster than a stroke. A long run has hundreds of lines.
    context.fillStyle = colourOf(palette, span);
    context.fillRect(x, y - lineWidth / 2, width, lineWidth);
  } else {
    context.strokeStyle = colourOf(palette, span);
    context.lineWidth = lineWidth;
    context.setLineDash(dashes.map((length) => length * lineWidth));
    context.beginPath();
    context.moveTo(x, y);
    context.lineTo(x + width, y);
    context.stroke();
    context.setLineDash([]);
  }
  context.globalAlpha = 1;
}

function paintCrashMarker(context: CanvasRenderingContext2D, palette: Palette, { x, layout, y }: SpanToPaint): void {
  const { lineWidth, barHeight } = layout;
  context.beginPath();
  cross(context, { x, y, size: Math.max(5, barHeight * 0.45) });
  context.strokeStyle = palette.ink;
  context.lineWidth = Math.max(1.6, lineWidth * 0.6);
  context.stroke();
}

function paintBar(context: CanvasRenderingContext2D, palette: Palette, item: SpanToPaint): void {
  const { span, x, layout, y } = item;
  const { barHeight } = layout;
  const width = Math.max(BAR_WIDTH_MIN, item.width);
  const colour = colourOf(palette, span);
  const box = { x, y: y - barHeight / 2, width, height: barHeight };
  // Narrow bars have square corners. A long run has hundreds of them, and plain rectangles paint several times faster.
  const isNarrow = width < barHeight / 2;
  const radius = isNarrow ? 0 : barHeight / 6;
  if (span.role === "leader") fillBox(context, box, { colour, radius });
  else if (span.role === "candidate") {
    fillBox(context, box, { colour: palette.surface, radius: 0 });
    const spacing = barHeight / (isNarrow ? 6 : 3);
    hatch(context, box, { colour, lineWidth: spacing / 2, spacing });
  } else {
    const edge = barHeight >= LABELLED_HEIGHT_MIN ? 1.5 : 1;
    const inside = { x: x + edge, y: box.y + edge, width: width - 2 * edge, height: barHeight - 2 * edge };
    fillBox(context, box, { colour, radius });
    fillBox(context, inside, { colour: palette.surface, radius: Math.max(0, radius - edge) });
  }
}

function fillBox(
  context: CanvasRenderingContext2D,
  { x, y, width, height }: Box,
  { colour, radius }: { readonly colour: string; readonly radius: number },
): void {
  context.fillStyle = colour;
  if (radius === 0) return context.fillRect(x, y, width, height);
  context.beginPath();
  context.roundRect(x, y, width, height, radius);
  context.fill();
}

/** Labels the visible part of a bar with the longest text that fits, if any. */
function paintLabel(
  context: CanvasRenderingContext2D,
  palette: Palette,
  { span, x, width, layout, y }: SpanToPaint,
): Box | undefined {
  const { scale, barHeight } = layout;
  const pad = barHeight * 0.44;
  const from = Math.max(x, scale.left);
  const availableWidth = Math.min(x + width, scale.left + scale.width) - from - pad * 1.5;
  if (barHeight < LABELLED_HEIGHT_MIN || availableWidth < 10) return undefined;
  context.font = font({ size: Math.min(13, barHeight * 0.67), weight: 600 });
  const text = labelCandidates(span).find((label) => context.measureText(label).width <= availableWidth);
  if (text === undefined) return undefined;
  context.textBaseline = "middle";
  context.textAlign = "left";
  if (span.role === "candidate") {
    context.fillStyle = palette.surface;
    context.fillRect(from + pad - 3, y - barHeight / 2 - 1, context.measureText(text).width + 6, barHeight + 2);
  }
  context.fillStyle = span.role === "leader" ? palette.onSolid : colourOf(palette, span);
  context.fillText(text, from + pad, y + 0.5);
  return { x: from + pad, y: y - barHeight / 2, width: context.measureText(text).width, height: barHeight };
}

function labelCandidates({ role, term }: LaneSpan): readonly string[] {
  if (role === "leader") return term === undefined ? ["leads"] : [`leads term ${term}`, `t${term}`];
  return role === "candidate" ? ["candidate"] : ["pre-vote"];
}

function paintPartitions(
  context: CanvasRenderingContext2D,
  palette: Palette,
  {
    recording,
    layout,
    members,
  }: { readonly recording: Recording; readonly layout: LanesLayout; readonly members: readonly TraceNodeId[] },
): readonly Box[] {
  const { scale, top, laneHeight, barHeight } = layout;
  const labelBoxes: Box[] = [];
  const end = Math.min(scale.to, recording.endMs);
  for (const { from, to } of recording.partitions.all.flatMap((span) => splitByMembership(recording, span))) {
    if (to <= scale.from || from >= end) continue;
    const x = Math.max(scale.left, xAt(scale, from));
    const width = xAt(scale, Math.min(to, end)) - x;
    if (width < 1) continue;
    const cutOff = recording.cutOffAt(from);
    for (const [laneIndex, member] of members.entries()) {
      if (!cutOff.includes(member)) continue;
      const y = top + laneHeight * laneIndex;
      hatch(context, { x, y, width, height: laneHeight }, { colour: palette.hatch, lineWidth: 1.2, spacing: 5 });
      if (barHeight < LABELLED_HEIGHT_MIN || laneHeight < 44 || width < 60) continue;
      context.font = font({ size: 12 });
      context.fillStyle = palette.ink2;
      context.textBaseline = "top";
      context.textAlign = "left";
      const corner = { x: x + 8, y: y + Math.min(6, (laneHeight - barHeight) / 2 - 13) };
      context.fillText("cut off", corner.x, corner.y);
      labelBoxes.push({ ...corner, width: context.measureText("cut off").width, height: 12 });
    }
  }
  return labelBoxes;
}

/** Who is cut off can change with the membership, while the partition stays the same. */
function splitByMembership({ memberships }: Recording, { from, to }: PartitionSpan): { from: number; to: number }[] {
  const starts = [from, ...memberships.spans.map((span) => span.from).filter((ms) => from < ms && ms < to)];
  return starts.map((start, index) => ({ from: start, to: starts[index + 1] ?? to }));
}
