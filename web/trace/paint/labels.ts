// The labels of arrows. A label takes the first free place beside its arrow above the operations, or is left out.
import type { Palette } from "../../shared/term-colour.ts";
import { type Box, font } from "../../shared/timeline/shapes.ts";
import { arrowLabel } from "../event-line.ts";
import { type ArrowPath, type ArrowsPicture, arrowPathOf } from "./arrows.ts";

const HEIGHT = 14;
/** The space between the last lane and the first operation, in px. */
const OVERHANG = 12;
/** The copies of a broadcast that start within this many px share one label. */
const BROADCAST_WIDTH = 40;

/** Highlighted arrows come first. Where arrows are dense, only they get labels. */
export function paintLabels(
  context: CanvasRenderingContext2D,
  palette: Palette,
  picture: ArrowsPicture,
  occupied: readonly Box[],
): void {
  const { recording, layout, rows, highlights, isDense } = picture;
  const { scale, top, laneHeight, members = recording.replicas } = layout;
  const placedLabels: (Box & { readonly text: string; readonly path: ArrowPath })[] = [];
  const isFree = (box: Box): boolean =>
    box.x >= scale.left &&
    box.x + box.width <= scale.left + scale.width &&
    box.y >= top &&
    box.y + box.height <= top + laneHeight * members.length + OVERHANG &&
    ![...occupied, ...placedLabels].some((one) => overlap(one, box));
  context.save();
  context.textAlign = "left";
  context.textBaseline = "middle";
  context.lineJoin = "round";
  context.lineWidth = 4;
  context.strokeStyle = palette.surface;
  for (const row of new Set([...highlights.keys(), ...(isDense ? [] : rows)])) {
    const path = arrowPathOf(picture, row);
    if (path === undefined || path.fromX < scale.left || path.fromX > scale.left + scale.width) continue;
    const text = arrowLabel(recording, row);
    const isCopy = (other: (typeof placedLabels)[number]): boolean =>
      other.text === text && other.path.from === path.from && Math.abs(other.path.fromX - path.fromX) < BROADCAST_WIDTH;
    if (placedLabels.some(isCopy)) continue;
    const highlight = highlights.get(row);
    context.font = font({ size: 12, weight: highlight === undefined ? 400 : 600 });
    const box = labelPositions(path, context.measureText(text).width, path.from >= recording.replicas.length).find(
      isFree,
    );
    if (box === undefined) continue;
    placedLabels.push({ ...box, text, path });
    const ink = highlight === undefined ? palette.ink2 : palette.ink;
    context.fillStyle = highlight?.isBroken ? palette.bad : ink;
    context.strokeText(text, box.x, box.y + HEIGHT / 2);
    context.fillText(text, box.x, box.y + HEIGHT / 2);
  }
  context.restore();
}

/**
 * Returns candidate label positions on both sides of an arrow, near its start. Client requests are labelled near their
 * end, and prefer the left side, which leaves the right side for the response.
 */
function labelPositions({ fromX, fromY, toX, toY }: ArrowPath, width: number, isFromClient: boolean): readonly Box[] {
  const length = Math.abs(toY - fromY) || 1;
  return [12, 12 + HEIGHT].flatMap((distance) => {
    const part = Math.min(distance / length, 0.6);
    const fraction = isFromClient ? 1 - part : part;
    const [x, y] = [fromX + (toX - fromX) * fraction, fromY + (toY - fromY) * fraction - HEIGHT / 2];
    const sides = [x + 5, x - 5 - width];
    return (isFromClient ? sides.toReversed() : sides).map((left) => ({ x: left, y, width, height: HEIGHT }));
  });
}

function overlap(one: Box, other: Box): boolean {
  const isBeside = one.x + one.width + 8 <= other.x || other.x + other.width + 8 <= one.x;
  return !isBeside && one.y < other.y + other.height && other.y < one.y + one.height;
}
