// Messages as arrows from sending to arrival. Those in the current explanation have their term's colour; all others are
// grey.
import { OUTCOME, type Recording } from "../../../src/lab/explain/index.ts";
import { type Palette, termColour } from "../../shared/term-colour.ts";
import { isBar, type LanesLayout, laneY } from "../../shared/timeline/lanes.ts";
import { cross } from "../../shared/timeline/shapes.ts";
import { xAt } from "../../shared/timeline/time-scale.ts";

/** Marks a message that is part of the current explanation. */
export interface Highlight {
  readonly isBroken: boolean;
  /** The operation that a client's message belongs to. */
  readonly operation?: number;
}

export interface ArrowsPicture {
  readonly recording: Recording;
  readonly layout: LanesLayout;
  /** Rows of `recording.messages`. */
  readonly rows: readonly number[];
  readonly highlights: ReadonlyMap<number, Highlight>;
  /** Dense arrows are thin, and have small heads. */
  readonly isDense: boolean;
  /** The y coordinate of the operation that a client's message belongs to. */
  readonly clientY: (row: number) => number | undefined;
}

/** The fraction of its path after which a lost message's line ends. */
const LOST_AFTER = 0.62;

export function paintArrows(context: CanvasRenderingContext2D, palette: Palette, picture: ArrowsPicture): void {
  const { recording, rows, highlights, isDense } = picture;
  context.save();
  context.globalAlpha = highlights.size > 0 ? 0.55 : 0.85;
  const quiet = { colour: palette.ink3, width: isDense ? 0.8 : 1, head: isDense ? 5 : 7, lost: palette.ink2 };
  for (const row of rows) if (!highlights.has(row)) paintArrow(context, picture, { row, ...quiet });
  context.globalAlpha = 1;
  for (const [row, { isBroken }] of highlights) {
    const colour = isBroken ? palette.bad : (palette.terms[termColour(termOf(recording, row))] ?? palette.ink);
    paintArrow(context, picture, { row, colour, width: 2, head: 9, lost: palette.ink });
  }
  context.restore();
}

/** The term that a message carries, or else its sender's. */
function termOf(recording: Recording, row: number): number | undefined {
  const { messages, replicas } = recording;
  const event = recording.event(messages.sent.values[row] ?? 1);
  const sender = replicas[messages.from.values[row] ?? -1];
  const carried = event.type === "send" ? recording.meaningOf(event).term : undefined;
  return carried ?? (sender === undefined ? undefined : recording.lane(sender).at(event.at)?.term);
}

export interface ArrowPath {
  /** The sender's index in the recording. */
  readonly from: number;
  readonly fromX: number;
  readonly fromY: number;
  readonly toX: number;
  readonly toY: number;
}

/**
 * An arrow's path, from the edge of the sender's bar or line to the receiver's. Undefined if an end isn't on the page.
 */
export function arrowPathOf(
  { recording, layout, clientY }: Omit<ArrowsPicture, "rows">,
  row: number,
): ArrowPath | undefined {
  const { messages, replicas, endMs } = recording;
  const { scale, barHeight, members = replicas } = layout;
  const [from = 0, to = 0] = [messages.from.values[row], messages.to.values[row]];
  const isUnderway = messages.outcome.values[row] === OUTCOME.inFlight;
  const sentAt = messages.sentAt.values[row] ?? 0;
  const endedAt = isUnderway ? endMs : (messages.endedAt.values[row] ?? 0);
  const ends = [
    { place: from, at: sentAt },
    { place: to, at: endedAt },
  ].map(({ place: nodeIndex, at }) => {
    const replica = replicas[nodeIndex];
    if (replica === undefined) return { y: clientY(row), half: 0 };
    if (!members.includes(replica)) return { y: undefined, half: 0 };
    const role = recording.lane(replica).at(at)?.role;
    return { y: laneY(layout, members.indexOf(replica)), half: isBar({ role }) ? barHeight / 2 : 2 };
  });
  const [
    { y: fromY, half: fromHalf } = { y: undefined, half: 0 },
    { y: toY, half: toHalf } = { y: undefined, half: 0 },
  ] = ends;
  if (fromY === undefined || toY === undefined) return undefined;
  const down = Math.sign(toY - fromY);
  return {
    from,
    fromX: xAt(scale, sentAt),
    fromY: fromY + down * fromHalf,
    toX: xAt(scale, endedAt),
    toY: toY - down * toHalf,
  };
}

function paintArrow(
  context: CanvasRenderingContext2D,
  picture: ArrowsPicture,
  pen: {
    readonly row: number;
    readonly colour: string;
    readonly width: number;
    readonly head: number;
    /** The colour of the cross where it was lost. */
    readonly lost: string;
  },
): void {
  const { row, colour, width, head, lost } = pen;
  const path = arrowPathOf(picture, row);
  if (path === undefined) return;
  const outcome = picture.recording.messages.outcome.values[row];
  const { fromX, fromY } = path;
  const fraction = outcome === OUTCOME.delivered ? 1 : LOST_AFTER;
  const [toX, toY] = [fromX + (path.toX - fromX) * fraction, fromY + (path.toY - fromY) * fraction];
  const length = Math.hypot(toX - fromX, toY - fromY) || 1;
  const [alongX, alongY] = [(toX - fromX) / length, (toY - fromY) / length];
  context.strokeStyle = colour;
  context.lineWidth = width;
  context.beginPath();
  if (outcome !== OUTCOME.delivered) context.setLineDash([3, 3]);
  context.moveTo(fromX, fromY);
  // Stop the line short of the tip, so that the arrowhead stays sharp.
  const inset = outcome === OUTCOME.delivered ? head * 0.7 : 0;
  context.lineTo(toX - alongX * inset, toY - alongY * inset);
  context.stroke();
  context.setLineDash([]);
  context.beginPath();
  if (outcome === OUTCOME.delivered) {
    const half = head * 0.38;
    context.moveTo(toX, toY);
    context.lineTo(toX - alongX * head - alongY * half, toY - alongY * head + alongX * half);
    context.lineTo(toX - alongX * head + alongY * half, toY - alongY * head - alongX * half);
    context.fillStyle = colour;
    context.fill();
  } else if (outcome === OUTCOME.lost) {
    cross(context, { x: toX, y: toY, size: 7 });
    context.strokeStyle = lost;
    context.lineWidth = Math.max(1.3, width * 0.8);
    context.stroke();
  }
}
