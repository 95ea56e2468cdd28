// The canvas for the charts, with a cursor for inspecting the values at a point in time.
import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { onThemeChange, readPalette } from "../../shared/term-colour.ts";
import type { ClusterState } from "../cluster-state.ts";
import { pluralize, short } from "../numbers.ts";
import { aggregateBins, type Bins } from "./bins.ts";
import { type ChartView, chartsHeightRem, paintCharts, rateText, timeAtX } from "./charts.ts";

export function Charts({ state, now }: { readonly state: ClusterState; readonly now: number }): JSX.Element {
  const canvas = useRef<HTMLCanvasElement>(null);
  const [palette, setPalette] = useState(readPalette);
  const [width, setWidth] = useState(0);
  /** The cursor's time on the page's clock, so that the cursor stays on the same data as the chart scrolls. */
  const [cursor, setCursor] = useState<number>();
  useEffect(() => onThemeChange(() => setPalette(readPalette())), []);
  useEffect(() => {
    const element = canvas.current?.parentElement;
    if (!element) return;
    const observer = new ResizeObserver(() => setWidth(element.clientWidth));
    observer.observe(element);
    return () => observer.disconnect();
  }, []);
  const rem = Number.parseFloat(getComputedStyle(document.documentElement).fontSize);
  const height = chartsHeightRem(state.members.filter(({ name }) => name !== "").length) * rem;
  const { bins, windowMs } = useMemo(() => aggregateBins(state, now), [now]);
  const view: ChartView = { state, bins, windowMs, now, width, height, rem, cursor };
  useLayoutEffect(() => {
    const context = canvas.current?.getContext("2d");
    if (!context || width === 0) return;
    const ratio = window.devicePixelRatio;
    context.canvas.width = Math.round(width * ratio);
    context.canvas.height = Math.round(height * ratio);
    context.setTransform(ratio, 0, 0, ratio, 0, 0);
    paintCharts(context, palette, view);
  });
  const move = (by: number): void => {
    const moved = (cursor ?? now) + by;
    setCursor(Math.min(now, Math.max(now - windowMs, moved)));
  };
  const pressed = (event: KeyboardEvent): void => {
    if (event.key === "ArrowLeft") move(event.shiftKey ? -30_000 : -2500);
    else if (event.key === "ArrowRight") move(event.shiftKey ? 30_000 : 2500);
    else if (event.key === "Escape") setCursor(undefined);
    else return;
    event.preventDefault();
  };
  return (
    <div class="charts">
      <canvas
        ref={canvas}
        style={{ width: `${width}px`, height: `${height}px` }}
        role="img"
        tabIndex={0}
        aria-label={screenReaderText({ bins, windowMs }, cursor ?? now, now)}
        onPointerMove={(event) => setCursor(Math.min(now, Math.max(now - windowMs, timeAtX(view, event.offsetX))))}
        onPointerLeave={() => setCursor(undefined)}
        onBlur={() => setCursor(undefined)}
        onKeyDown={pressed}
      />
    </div>
  );
}

function screenReaderText({ bins, windowMs }: Bins, at: number, now: number): string {
  const index = Math.min(bins.length - 2, Math.floor(((at - now + windowMs) / windowMs) * bins.length));
  const bin = bins[index];
  const { reads, writes = 0, p50, p99 } = bin ?? {};
  const rates =
    reads === undefined
      ? "No data"
      : `${rateText(reads, "read", bin)} and ${rateText(writes, "write", bin)} per second`;
  const times = p50 === undefined || p99 === undefined ? "" : `, p50 ${short(p50)} ms, p99 ${short(p99)} ms`;
  return `The last ${pluralize(windowMs / 60_000, "minute")}. ${rates}${times}. The arrow keys move through time.`;
}
