// The geometry of the links between members.

/** An arc between two rows, from the right edge to the left and back. */
export interface Arc {
  readonly x: number;
  readonly fromY: number;
  readonly toY: number;
  /** The distance of its control points from the edge. */
  readonly depth: number;
}

/** Computes the arc between two row indexes. The arc between the outermost rows spans nearly the full `width`. */
export function arcBetween(
  rows: readonly [number, number],
  { width, rowHeight, count }: { readonly width: number; readonly rowHeight: number; readonly count: number },
): Arc {
  const distance = Math.abs(rows[0] - rows[1]);
  const nearest = width * 0.3;
  const reach = count <= 2 ? nearest : nearest + ((width * 0.92 - nearest) * (distance - 1)) / (count - 2);
  const y = (row: number) => (row + 0.5) * rowHeight;
  return { x: width, fromY: y(rows[0]), toY: y(rows[1]), depth: reach / 0.75 };
}

export function pathOf({ x, fromY, toY, depth }: Arc): string {
  return `M${x} ${fromY}C${x - depth} ${fromY} ${x - depth} ${toY} ${x} ${toY}`;
}

/** Returns the point at the fraction `fraction` (0 to 1) along the arc. */
export function pointOn({ x, fromY, toY, depth }: Arc, fraction: number): { readonly x: number; readonly y: number } {
  const rest = 1 - fraction;
  const bend = 3 * rest * fraction;
  const offsetY = (fraction ** 2 * 3 - 2 * fraction ** 3) * (toY - fromY);
  return { x: x - depth * bend, y: fromY + offsetY };
}
