// The labels of arrows. A label takes the first free place beside its arrow, or is left out.
import type { Palette } from "../../shared/term-colour.ts";
import { type Box, font } from "../../shared/timeline/shapes.ts";
import { labelOf } from "../event-line.ts";
import { type ArrowPath, type ArrowsPicture, arrowPathOf } from "./arrows.ts";

const HEIGHT = 14;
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
  const { scale } = layout;
  const taken: (Box & { readonly text: string; readonly way: ArrowPath })[] = [];
  const isFree = (box: Box): boolean =>
    box.x >= scale.left &&
    box.x + box.width <= scale.left + scale.width &&
    ![...occupied, ...taken].some((one) => overlap(one, box));
  context.save();
  context.textAlign = "left";
  context.textBaseline = "middle";
  context.lineJoin = "round";
  context.lineWidth = 4;
  context.strokeStyle = palette.surface;
  for (const row of new Set([...highlights.keys(), ...(isDense ? [] : rows)])) {
    const way = arrowPathOf(picture, row);
    if (way === undefined || way.fromX < scale.left || way.fromX > scale.left + scale.width) continue;
    const text = labelOf(recording, row);
    const isCopy = (other: (typeof taken)[number]): boolean =>
      other.text === text && other.way.from === way.from && Math.abs(other.way.fromX - way.fromX) < BROADCAST_WIDTH;
    if (taken.some(isCopy)) continue;
    const highlight = highlights.get(row);
    context.font = font({ size: 12, weight: highlight === undefined ? 400 : 600 });
    const box = labelPositions(way, context.measureText(text).width, way.from >= recording.replicas.length).find(
      isFree,
    );
    if (box === undefined) continue;
    taken.push({ ...box, text, way });
    const ink = highlight === undefined ? palette.ink2 : palette.ink;
    context.fillStyle = highlight?.isBroken ? palette.bad : ink;
    context.strokeText(text, box.x, box.y + HEIGHT / 2);
    context.fillText(text, box.x, box.y + HEIGHT / 2);
  }
  context.restore();
}

/**
 * Returns candidate label positions on both sides of an arrow, near its start. Client requests prefer the left side,
 * which leaves the right side for the response.
 */
function labelPositions({ fromX, fromY, toX, toY }: ArrowPath, width: number, isOfClient: boolean): readonly Box[] {
  const length = Math.abs(toY - fromY) || 1;
  return [12, 12 + HEIGHT].flatMap((distance) => {
    const part = Math.min(distance / length, 0.6);
    const [x, y] = [fromX + (toX - fromX) * part, fromY + (toY - fromY) * part - HEIGHT / 2];
    const sides = [x + 5, x - 5 - width];
    return (isOfClient ? sides.toReversed() : sides).map((left) => ({ x: left, y, width, height: HEIGHT }));
  });
}

function overlap(one: Box, other: Box): boolean {
  const isBeside = one.x + one.width + 8 <= other.x || other.x + other.width + 8 <= one.x;
  return !isBeside && one.y < other.y + other.height && other.y < one.y + one.height;
}
