// A hook that reads a source, and re-renders its component periodically while the recording grows.
import { useEffect, useState } from "preact/hooks";
import type { Recording } from "../../src/lab/explain/index.ts";
import { type Progress, readTrace } from "./read/read-trace.ts";
import type { Source } from "./read/source.ts";

export interface Reading {
  readonly recording: Recording;
  readonly progress: Progress;
  /** Grows with the recording. */
  readonly eventCount: number;
  readonly stop: () => void;
}

/** While loading, the pause between redraws is at least REDRAW_MS, and REDRAW_SHARE times the last redraw time. */
const REDRAW_MS = 200;
const REDRAW_SHARE = 5;

export function useReading(source: Source): Reading | undefined {
  const [reading, setReading] = useState<Reading>();
  useEffect(() => {
    const control = new AbortController();
    let nextAt = 0;
    const draw = (reading: Reading): void => {
      const began = performance.now();
      nextAt = Number.POSITIVE_INFINITY;
      setReading(reading);
      requestAnimationFrame(() =>
        setTimeout(() => {
          nextAt = performance.now() + Math.max(REDRAW_MS, REDRAW_SHARE * (performance.now() - began));
        }),
      );
    };
    const onProgress = (progress: Progress): void => {
      if (isGone || (progress.state === "reading" && performance.now() < nextAt)) return;
      draw({ recording, progress, eventCount: recording.eventCount, stop: () => control.abort() });
    };
    let isGone = false;
    const recording = readTrace(source, { signal: control.signal, onProgress });
    return () => {
      isGone = true;
      control.abort();
    };
  }, [source]);
  return reading;
}
