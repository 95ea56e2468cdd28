// A hook that reads a source, and re-renders its component periodically while the recording grows.
import { useEffect, useState } from "preact/hooks";
import type { Recording } from "../../src/lab/explain/index.ts";
import { type Progress, readTrace } from "./read/read-trace.ts";
import type { Source } from "./read/source.ts";

export interface LoadedTrace {
  readonly recording: Recording;
  readonly progress: Progress;
  /** Grows with the recording. */
  readonly eventCount: number;
  readonly stop: () => void;
}

/**
 * While loading, the pause between redraws is at least REDRAW_MS, and REDRAW_PAUSE_FACTOR times the last redraw time.
 */
const REDRAW_MS = 200;
const REDRAW_PAUSE_FACTOR = 5;

export function useReading(source: Source): LoadedTrace | undefined {
  const [reading, setReading] = useState<LoadedTrace>();
  useEffect(() => {
    const controller = new AbortController();
    let nextAt = 0;
    const draw = (reading: LoadedTrace): void => {
      const began = performance.now();
      nextAt = Number.POSITIVE_INFINITY;
      setReading(reading);
      requestAnimationFrame(() =>
        setTimeout(() => {
          nextAt = performance.now() + Math.max(REDRAW_MS, REDRAW_PAUSE_FACTOR * (performance.now() - began));
        }),
      );
    };
    const onProgress = (progress: Progress): void => {
      if (isCancelled || (progress.state === "reading" && performance.now() < nextAt)) return;
      draw({ recording, progress, eventCount: recording.eventCount, stop: () => controller.abort() });
    };
    let isCancelled = false;
    const recording = readTrace(source, { signal: controller.signal, onProgress });
    return () => {
      isCancelled = true;
      controller.abort();
    };
  }, [source]);
  return reading;
}
