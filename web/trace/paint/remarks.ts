// Overlays for the times in which a lane is not part of the run: a spare machine outside the cluster, and the probes
// after the end.
import type { Recording } from "../../../src/lab/explain/index.ts";
import type { Palette } from "../../shared/term-colour.ts";
import { type LanesLayout, laneY } from "../../shared/timeline/lanes.ts";
import { font } from "../../shared/timeline/shapes.ts";
import { xAt } from "../../shared/timeline/time-scale.ts";
import { findProbePhase } from "../probes.ts";

/** Fades each lane while its machine is not a cluster member. */
export function paintSpares(
  context: CanvasRenderingContext2D,
  palette: Palette,
  recording: Recording,
  layout: LanesLayout,
): void {
  const { scale, top, laneHeight, members = recording.replicas } = layout;
  const { memberships } = recording;
  context.fillStyle = palette.surface;
  context.globalAlpha = 0.8;
  for (const { from, to } of memberships.spans) {
    if (to <= scale.from || from >= scale.to) continue;
    const [left, right] = [xAt(scale, Math.max(from, scale.from)), xAt(scale, Math.min(to, scale.to))];
    for (const [laneIndex, member] of members.entries()) {
      if (!memberships.has(member, from) && recording.programKindOf(member) === undefined)
        context.fillRect(left, top + laneHeight * laneIndex, right - left, laneHeight - 1);
    }
  }
  context.globalAlpha = 1;
}

/** Covers the period after the run, for which no messages are traced, and marks the replica that served each probe. */
export function paintProbes(
  context: CanvasRenderingContext2D,
  palette: Palette,
  recording: Recording,
  layout: LanesLayout,
): void {
  const { scale, top, laneHeight, barHeight, members = recording.replicas } = layout;
  const probing = findProbePhase(recording);
  if (probing === undefined || probing.from > scale.to) return;
  const left = Math.max(scale.left, xAt(scale, probing.from));
  const width = scale.left + scale.width - left;
  context.fillStyle = palette.bg;
  context.fillRect(left, top, width, laneHeight * members.length);
  context.fillStyle = palette.ink;
  const half = Math.max(3, barHeight / 3);
  for (const { at, replica } of probing.probes) {
    const laneIndex = members.indexOf(replica ?? "");
    if (laneIndex < 0) continue;
    const [x, y] = [xAt(scale, at), laneY(layout, laneIndex)];
    context.beginPath();
    context.moveTo(x - half, y);
    context.lineTo(x, y - half);
    context.lineTo(x + half, y);
    context.lineTo(x, y + half);
    context.fill();
  }
  context.font = font({ size: 12 });
  context.textAlign = "left";
  context.textBaseline = "top";
  context.fillStyle = palette.ink2;
  const text = ["probes, after the run", "probes"].find((label) => context.measureText(label).width <= width - 8);
  if (text !== undefined) context.fillText(text, left + 4, top + 4);
}
