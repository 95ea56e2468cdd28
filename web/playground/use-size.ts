// Measures elements whose contents are laid out by script. Such layouts use the px of the default text size, and
// convert them with `rem`, so that they grow with the text in projector mode.
import { useLayoutEffect, useRef, useState } from "preact/hooks";

const DEFAULT_REM_PX = 16;

interface Size {
  readonly width: number;
  readonly height: number;
  /** The number of CSS px in one px of `width` and `height`. */
  readonly zoom: number;
}

/** Returns a ref, and the current size of the element that it is attached to. */
export function useSize<Measured extends HTMLElement>(): [{ current: Measured | null }, Size] {
  const element = useRef<Measured>(null);
  const [size, setSize] = useState({ width: 1000, height: 500, zoom: 1 });
  useLayoutEffect(() => {
    const { current } = element;
    if (current === null) return undefined;
    const measure = () => {
      const zoom = Number.parseFloat(getComputedStyle(document.documentElement).fontSize) / DEFAULT_REM_PX;
      setSize({ width: current.clientWidth / zoom, height: current.clientHeight / zoom, zoom });
    };
    measure();
    const observer = new ResizeObserver(measure);
    observer.observe(current);
    return () => observer.disconnect();
  }, []);
  return [element, size];
}

export function rem(px: number): string {
  return `${px / DEFAULT_REM_PX}rem`;
}
