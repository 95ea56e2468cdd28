// The timeline's size: its width, and the window's height divided between lanes and clients.
import type { RefObject } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import type { TimelineHeights } from "./paint/timeline.ts";

const LANE = { least: 42, most: 110 };
const CLIENTS_HEIGHT_MIN = 90;
/** Up to this width, narrow.css puts the side panel below the timeline. */
const NARROW_REM = 56;

export interface Needs {
  readonly members: number;
  /** The desired height of the client area, and the space to leave below it, in px. */
  readonly clients: number;
  readonly below: number;
  /** The height that the client area keeps even if the page must then scroll, in px. */
  readonly clientsMin: number;
  readonly hasHeadings: boolean;
}

/**
 * Returns heights that fill the window below the top of `element`. If the minimum heights don't fit, the page scrolls.
 */
export function useTimelineSize(
  element: RefObject<HTMLElement | null>,
  { members, clients: clientsHeight, clientsMin, below, hasHeadings }: Needs,
): { readonly heights: TimelineHeights; readonly width: number } {
  const [viewport, setViewport] = useState({ height: 600, width: Number.MAX_VALUE, unit: 1, isNarrow: false });
  useLayoutEffect(() => {
    const measure = (): void => {
      const top = (element.current?.getBoundingClientRect().top ?? 0) + scrollY;
      const unit = Number.parseFloat(getComputedStyle(document.documentElement).fontSize) / 16;
      const width = (element.current?.querySelector(".timeline")?.clientWidth ?? 0) / unit;
      const next = {
        height: innerHeight - top,
        width,
        unit,
        isNarrow: document.body.clientWidth <= NARROW_REM * 16 * unit,
      };
      setViewport((before) => (JSON.stringify(before) === JSON.stringify(next) ? before : next));
    };
    measure();
    addEventListener("resize", measure);
    return () => removeEventListener("resize", measure);
  });
  const { height, width, unit, isNarrow } = viewport;
  // A panel's heading has two lines.
  const axis = Math.round((hasHeadings ? 47 : 28) * unit);
  const bar = 18 * unit;
  if (isNarrow)
    return { heights: { axis, lane: 52 * unit, clients: Math.max(CLIENTS_HEIGHT_MIN, clientsMin), bar }, width };
  const lanes = height - axis - clientsHeight - below;
  const lane = Math.floor(Math.min(LANE.most, Math.max(LANE.least, lanes / unit / Math.max(1, members))) * unit);
  const clients = Math.max(CLIENTS_HEIGHT_MIN, clientsMin, Math.floor(height - axis - lane * members - below) - 1);
  return { heights: { axis, lane, clients, bar }, width };
}
