// A canvas that is as wide as its parent, sharp on every screen, and painted when something changes.
import type { RefObject } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

export interface PaintedCanvas {
  readonly canvas: RefObject<HTMLCanvasElement | null>;
  /** In px; 0 before the first layout. */
  readonly width: number;
}

/** Repaints after each render. Given a dependency list, repaints only when a dependency or the size changes. */
export function useCanvas(
  height: number,
  paint: (context: CanvasRenderingContext2D, width: number) => void,
  dependencies?: readonly unknown[],
): PaintedCanvas {
  const canvas = useRef<HTMLCanvasElement>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(Math.floor(entry?.contentRect.width ?? 0)));
    if (canvas.current?.parentElement) observer.observe(canvas.current.parentElement);
    return () => observer.disconnect();
  }, []);
  useLayoutEffect(
    () => {
      const context = canvas.current?.getContext("2d");
      if (canvas.current === null || context == null || width === 0) return;
      const ratio = devicePixelRatio || 1;
      const [pixelWidth, pixelHeight] = [Math.round(width * ratio), Math.round(height * ratio)];
      // Setting a canvas's size is slow, even if the size is unchanged.
      if (canvas.current.width !== pixelWidth) canvas.current.width = pixelWidth;
      if (canvas.current.height !== pixelHeight) canvas.current.height = pixelHeight;
      context.setTransform(ratio, 0, 0, ratio, 0, 0);
      context.clearRect(0, 0, width, height);
      paint(context, width);
    },
    dependencies && [...dependencies, width, height],
  );
  return { canvas, width };
}
