// Message volume per member as bars, where messages are too dense for arrows. Lost messages are dark.
import type { Palette } from "../../shared/term-colour.ts";
import { type LanesLayout, laneY } from "../../shared/timeline/lanes.ts";
import { type TimeScale, xAt } from "../../shared/timeline/time-scale.ts";
import { countBefore, type MessageTimes } from "../search/message-index.ts";

/** The width of one bar, in px. */
const COLUMN = 2;

const NONE = new Float64Array();

/** Paints the volume bars. `nodeIndexes` maps each lane to its member's index in the recording. */
export function paintVolume(
  context: CanvasRenderingContext2D,
  palette: Palette,
  {
    times,
    layout,
    nodeIndexes,
  }: { readonly times: MessageTimes; readonly layout: LanesLayout; readonly nodeIndexes: readonly number[] },
): void {
  const { scale, barHeight, laneHeight } = layout;
  const sent = nodeIndexes.map((node) => countColumns(times.sent[node] ?? NONE, scale));
  const lost = nodeIndexes.map((node) => countColumns(times.lost[node] ?? NONE, scale));
  const maxCount = sent.reduce((max, counts) => counts.reduce((one, other) => Math.max(one, other), max), 1);
  const top = barHeight / 2 + 2;
  const maxHeight = laneHeight / 2 - top - 4;
  const left = xAt(scale, firstColumn(scale) * msPerColumn(scale));
  for (const [counts, colour] of [
    [sent, palette.line2],
    [lost, palette.ink2],
  ] as const) {
    context.fillStyle = colour;
    for (const [member, memberCounts] of counts.entries()) {
      const y = laneY(layout, member) + top;
      for (const [column, count] of memberCounts.entries()) {
        // A square-root scale keeps small counts visible beside large ones.
        const height = Math.max(1.5, maxHeight * Math.sqrt(count / maxCount));
        if (count > 0) context.fillRect(left + column * COLUMN, y, COLUMN - 0.5, height);
      }
    }
  }
}

/**
 * Counts the times in each column. Columns start at multiples of their duration, so that panning doesn't change the
 * bars' heights.
 */
function countColumns(times: Float64Array, scale: TimeScale): Uint32Array {
  const ms = msPerColumn(scale);
  const counts = new Uint32Array(Math.ceil(scale.width / COLUMN) + 1);
  let before = countBefore(times, firstColumn(scale) * ms);
  for (let column = 0; column < counts.length; column++) {
    const next = countBefore(times, (firstColumn(scale) + column + 1) * ms);
    counts[column] = next - before;
    before = next;
  }
  return counts;
}

function msPerColumn({ from, to, width }: TimeScale): number {
  return ((to - from) / width) * COLUMN;
}

function firstColumn(scale: TimeScale): number {
  return Math.floor(scale.from / msPerColumn(scale));
}
