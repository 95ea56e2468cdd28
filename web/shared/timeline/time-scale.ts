// The mapping between a run's times and pixels, and the ticks of an axis.

/** A part of a run, in ms. */
export interface TimeRange {
  readonly from: number;
  readonly to: number;
}

/** A range of time laid over a part of a canvas. */
export interface TimeScale extends TimeRange {
  /** The x coordinate of `from`, and the distance to `to`, in px. */
  readonly left: number;
  readonly width: number;
}

export function xAt({ from, to, left, width }: TimeScale, ms: number): number {
  return left + ((ms - from) / (to - from)) * width;
}

export function msAt({ from, to, left, width }: TimeScale, x: number): number {
  return from + ((x - left) / width) * (to - from);
}

/** A labelled time on an axis. */
export interface Tick {
  readonly ms: number;
  /** In seconds, with as many digits as the step needs: "8.14". */
  readonly text: string;
}

/** Round times in the range, at least `apartPx` apart. The step is 1, 2 or 5 times a power of ten. */
export function ticksOf(scale: TimeScale, { apartPx = 90 } = {}): readonly Tick[] {
  const minStepMs = ((scale.to - scale.from) * apartPx) / scale.width;
  if (!(minStepMs > 0) || !Number.isFinite(minStepMs)) return [];
  const power = 10 ** Math.floor(Math.log10(minStepMs));
  const step = power * ([1, 2, 5].find((times) => times * power >= minStepMs) ?? 10);
  // A step of 20 ms is labelled in hundredths of a second.
  const digits = Math.max(0, 3 - Math.floor(Math.log10(step) + 1e-9));
  const first = Math.ceil(scale.from / step - 1e-9);
  const last = Math.floor(scale.to / step + 1e-9);
  return Array.from({ length: Math.max(0, last - first + 1) }, (_, index) => {
    const ms = (first + index) * step;
    return { ms, text: (ms / 1000).toFixed(digits) };
  });
}
