// Shapes and fonts that several parts of the timeline use.

export interface Box {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

interface Pen {
  readonly colour: string;
  readonly lineWidth: number;
  /** The distance between two lines, in px. */
  readonly spacing: number;
}

/** Fills a box with lines at 45°. Boxes that touch continue each other's lines. */
export function hatch(context: CanvasRenderingContext2D, { x, y, width, height }: Box, pen: Pen): void {
  if (width <= 0) return;
  context.fillStyle = hatching(context, pen);
  context.fillRect(x, y, width, height);
}

const hatchings = new Map<string, CanvasPattern>();

/** Returns a cached repeating pattern, which makes hatched boxes as fast to paint as solid ones. */
function hatching(context: CanvasRenderingContext2D, { colour, lineWidth, spacing }: Pen): CanvasPattern | string {
  const ratio = devicePixelRatio || 1;
  const key = [colour, lineWidth, spacing, ratio].join();
  const known = hatchings.get(key);
  if (known !== undefined) return known;
  // In whole pixels of the screen, so that the lines stay sharp.
  const size = Math.max(2, Math.round(spacing * Math.SQRT2 * ratio));
  const tile = new OffscreenCanvas(size, size);
  const brush = tile.getContext("2d");
  if (brush === null) return colour;
  brush.strokeStyle = colour;
  brush.lineWidth = lineWidth * ratio;
  for (const sum of [0, size, 2 * size]) {
    brush.moveTo(sum + size, -size);
    brush.lineTo(sum - 2 * size, 2 * size);
  }
  brush.stroke();
  const pattern = context.createPattern(tile, "repeat");
  if (pattern === null) return colour;
  pattern.setTransform(new DOMMatrix().scale(1 / ratio));
  hatchings.set(key, pattern);
  return pattern;
}

/** Adds a cross to the current path. */
export function cross(context: CanvasRenderingContext2D, { x, y, size }: { x: number; y: number; size: number }): void {
  const arm = size / 2;
  context.moveTo(x - arm, y - arm);
  context.lineTo(x + arm, y + arm);
  context.moveTo(x + arm, y - arm);
  context.lineTo(x - arm, y + arm);
}

/** The pages' font, as a canvas font string. */
export function font({
  size,
  weight = 400,
  isCode = false,
}: {
  size: number;
  weight?: number;
  isCode?: boolean;
}): string {
  const family = isCode ? '"JetBrains Mono", monospace' : "Inter, system-ui, sans-serif";
  return `${weight} ${size}px ${family}`;
}
