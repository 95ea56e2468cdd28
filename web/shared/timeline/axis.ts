// The time axis, and the cursor that marks a moment on it.
import type { Palette } from "../term-colour.ts";
import { font } from "./shapes.ts";
import { type TimeScale, ticksOf, xAt } from "./time-scale.ts";

export interface AxisLayout {
  readonly scale: TimeScale;
  /** The y coordinate of the labels' centre, in px. */
  readonly labelY: number;
  /** The vertical extent of the grid lines. Without it, none are drawn. */
  readonly lines?: { readonly from: number; readonly to: number };
  /** Writes "5 s" instead of "5". */
  readonly withUnit?: boolean;
  readonly apartPx?: number;
  /** The cursor's time. Its label hides the neighbouring ones. */
  readonly cursorMs?: number;
  /** In px; default 12. */
  readonly size?: number;
}

/** Paints the axis ticks, labelled in seconds. */
export function paintAxis(context: CanvasRenderingContext2D, palette: Palette, layout: AxisLayout): void {
  const { scale, labelY, lines, withUnit = false, apartPx = 90, size = 12, cursorMs } = layout;
  context.font = font({ size });
  context.textBaseline = "middle";
  context.textAlign = "center";
  context.strokeStyle = palette.line;
  context.lineWidth = 1;
  for (const { ms, text } of ticksOf(scale, { apartPx })) {
    const x = Math.round(xAt(scale, ms)) + 0.5;
    if (lines !== undefined) {
      context.beginPath();
      context.moveTo(x, lines.from);
      context.lineTo(x, lines.to);
      context.stroke();
    }
    if (cursorMs !== undefined && Math.abs(xAt(scale, cursorMs) - x) < size * 4) continue;
    context.fillStyle = palette.ink3;
    const label = withUnit ? `${text} s` : text;
    // Clamp the position, so that the label isn't clipped at the canvas's edges.
    const half = context.measureText(label).width / 2;
    context.fillText(label, Math.max(scale.left + half, Math.min(x, scale.left + scale.width - half)), labelY);
  }
}

/** Paints a line at a moment, with its time in a label at the top; or, without a label, with a small triangle. */
export function paintCursor(
  context: CanvasRenderingContext2D,
  palette: Palette,
  {
    scale,
    ms,
    from,
    to,
    label,
    size = 12,
  }: {
    readonly scale: TimeScale;
    readonly ms: number;
    readonly from: number;
    readonly to: number;
    readonly label?: string;
    readonly size?: number;
  },
): void {
  const x = Math.round(xAt(scale, ms));
  if (x < scale.left - 1 || x > scale.left + scale.width + 1) return;
  context.fillStyle = palette.ink;
  context.fillRect(x - 1, from, 2, to - from);
  context.beginPath();
  if (label === undefined) {
    context.moveTo(x - 6, from);
    context.lineTo(x + 6, from);
    context.lineTo(x, from + 7);
    context.fill();
    return;
  }
  context.font = font({ size: size + 0.5, weight: 650 });
  const width = context.measureText(label).width + 16;
  const height = size * 1.7;
  // Clamp the position, so that the label isn't clipped near an edge.
  const left = Math.min(Math.max(x - width / 2, 0), scale.left + scale.width - width / 2);
  context.roundRect(left, from, width, height, 5);
  context.fill();
  context.fillStyle = palette.surface;
  context.textAlign = "center";
  context.textBaseline = "middle";
  context.fillText(label, left + width / 2, from + height / 2 + 0.5);
}
