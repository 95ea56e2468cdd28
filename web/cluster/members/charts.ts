// Leadership, requests and latency on one time axis.
import { type Palette, termColour } from "../../shared/term-colour.ts";
import { cross, font, hatch } from "../../shared/timeline/shapes.ts";
import { msAt, type TimeScale, xAt } from "../../shared/timeline/time-scale.ts";
import type { ClusterState } from "../cluster-state.ts";
import { ago, count, duration, pluralize, short } from "../numbers.ts";
import type { Bin, Bins } from "./bins.ts";
import { type LeaderGap, lanesOf, leaderGapsOf, type Span } from "./lanes.ts";

/** The current values are read this far in the past, because not all members have reported the latest second. */
const REPORTING_LAG_MS = 1500;

export interface ChartView extends Bins {
  readonly state: ClusterState;
  readonly now: number;
  /** In px. */
  readonly width: number;
  readonly height: number;
  /** The size of a rem in px; text scales with it. */
  readonly rem: number;
  /** The time at which to show the values, or undefined for the latest values. */
  readonly cursor: number | undefined;
}

/** The horizontal extent of the time axis, in px, between the columns of names and of current values. */
function plotExtent({ width, rem }: Pick<ChartView, "width" | "rem">) {
  const left = rem * 4;
  return { left, width: Math.max(50, width - left - rem * 6) };
}

export function timeAtX(view: ChartView, x: number): number {
  return msAt({ from: view.now - view.windowMs, to: view.now, ...plotExtent(view) }, x);
}

/** The heights of a lane, a chart and the gap above a chart, in rem. */
const LANE = 0.95;
const CHART = 3.1;
const GAP = 0.9;

export function chartsHeightRem(members: number): number {
  return members * LANE + 2 * (CHART + GAP) + 1.9;
}

export function paintCharts(context: CanvasRenderingContext2D, palette: Palette, view: ChartView): void {
  const { state, bins, windowMs, now, rem, cursor } = view;
  const size = rem * 0.75;
  const scale: TimeScale = { from: now - windowMs, to: now, ...plotExtent(view) };
  const binMs = windowMs / bins.length;
  const right = scale.left + scale.width;
  const lanes = lanesOf(state, now);
  const gaps = leaderGapsOf(state, now).filter(({ from, to }) => to - from >= 100 && to > scale.from);
  const chartsTop = lanes.size * LANE * rem;
  const bottoms = [chartsTop + (GAP + CHART) * rem, chartsTop + 2 * (GAP + CHART) * rem] as const;
  context.clearRect(0, 0, view.width, view.height);
  context.textBaseline = "middle";

  paintMembers(context, palette, { ...view, lanes, scale });
  const taken: LabelExtent[] = [];
  // Paint the most recent gap first, so that its label takes priority if labels overlap.
  for (const pause of gaps.toReversed())
    taken.push(
      ...paintLeaderGap(context, palette, { pause, scale, top: chartsTop, bottom: bottoms[1], size, now, taken }),
    );
  const write = (
    text: string,
    x: number,
    y: number,
    options: { colour?: string; align?: CanvasTextAlign } = {},
  ): void => {
    context.font = font({ size });
    context.fillStyle = options.colour ?? palette.ink3;
    context.textAlign = options.align ?? "left";
    context.fillText(text, x, y);
  };
  const rates = [
    { values: bins.map(({ reads }) => reads), name: "read", colour: palette.ink3 },
    { values: bins.map(({ writes }) => writes), name: "write", colour: palette.ink },
  ];
  const times = [
    { values: bins.map(({ p99 }) => p99), name: "p99", colour: palette.ink3 },
    { values: bins.map(({ p50 }) => p50), name: "p50", colour: palette.ink },
  ];
  const isDashed = (bin: number): boolean => [bin - 1, bin, bin + 1].some((near) => bins[near]?.isPartial);
  const at = cursor ?? now - REPORTING_LAG_MS;
  const currentBin = Math.max(
    0,
    Math.min(bins.length - 1, Math.floor((at - scale.from) / binMs - (cursor === undefined ? 0.5 : 0))),
  );
  for (const [chart, { title, unit, series, isLog }] of [
    { title: "Requests", unit: "per s", series: rates, isLog: false },
    { title: "Latency", unit: "ms, log", series: times, isLog: true },
  ].entries()) {
    const bottom = bottoms[chart] ?? 0;
    const height = (CHART - 0.4) * rem;
    write(title, scale.left - rem * 0.75, bottom - height + size * 0.4, { align: "right" });
    write(unit, scale.left - rem * 0.75, bottom - height + size * 1.65, { align: "right" });
    context.fillStyle = palette.line2;
    context.fillRect(scale.left, Math.round(bottom), scale.width, 1);
    const peak = Math.max(isLog ? 10 : 1, ...series.flatMap(({ values }) => values.map((value) => value ?? 0)));
    const yOf = (value: number) => {
      const fraction = isLog ? Math.log10(Math.max(1, value * 2)) / Math.log10(peak * 2) : value / peak;
      return bottom - 1 - fraction * height;
    };
    const currentValues = series.map(({ values, name, colour }) => {
      const line = { scale, yOf, colour, width: colour === palette.ink ? 1.8 : 1.2 };
      context.setLineDash([2, 3]);
      paintLine(context, { ...line, values: values.map((value, bin) => (isDashed(bin) ? value : undefined)) });
      context.setLineDash([]);
      paintLine(context, { ...line, values: values.map((value, bin) => (bins[bin]?.isPartial ? undefined : value)) });
      return { name, colour, value: values[currentBin] };
    });
    const y = bottom - size * 1.9;
    for (const [line, { name, colour, value }] of currentValues.entries()) {
      if (value === undefined) continue;
      const text = isLog ? `${name} ${short(value)}` : rateText(value, name, bins[currentBin]);
      write(text, right + rem * 0.5, y + line * size * 1.5, {
        colour: colour === palette.ink ? palette.ink : palette.ink3,
      });
    }
    paintPeak(context, { series, yOf, scale, isLog, size, write, peak, taken: chart === 0 ? taken : [] });
  }
  const axis = bottoms[1] + rem * 1.1;
  for (const [ms, text] of axisLabels(windowMs, { isNarrow: scale.width < 300 })) {
    const x = xAt(scale, now - ms);
    if (cursor === undefined || Math.abs(x - xAt(scale, cursor)) > rem * 4)
      write(text, x, axis, { align: labelAlignment(ms, windowMs) });
  }
  if (cursor !== undefined) {
    const x = Math.round(xAt(scale, cursor));
    context.fillStyle = palette.ink;
    context.fillRect(x, 0, 1, bottoms[1]);
    write(ago(now - cursor), Math.min(right - rem * 2, Math.max(scale.left + rem * 2, x)), axis, {
      colour: palette.ink,
      align: "center",
    });
  }
}

/** Formats a rate, such as "12 writes", or "12+ writes" for a lower bound. */
export function rateText(rate: number, noun: string, bin: Bin | undefined): string {
  return bin?.isPartial ? `${count(rate)}+ ${noun}s` : pluralize(Math.round(rate), noun);
}

/** The labels of the axis, with their ages. */
function axisLabels(
  windowMs: number,
  { isNarrow }: { readonly isNarrow: boolean },
): readonly [ms: number, text: string][] {
  const minutes = windowMs / 60_000;
  const between = Array.from({ length: minutes - 1 }, (_, index): [number, string] => {
    return [(index + 1) * 60_000, String(index + 1)];
  });
  const inner = isNarrow ? between.slice(1, 2) : between;
  if (minutes === 1) inner.push([30_000, "30 s"]);
  return [[windowMs, `${minutes} min ago`], ...inner, [0, "now"]];
}

type Lanes = ReadonlyMap<string, readonly Span[]>;

/** Paints a leader as a bar, other roles as a line, and a cross where contact was lost. Unknown periods stay blank. */
function paintMembers(
  context: CanvasRenderingContext2D,
  palette: Palette,
  { state, lanes, scale, rem }: ChartView & { readonly lanes: Lanes; readonly scale: TimeScale },
): void {
  context.font = font({ size: rem * 0.75 });
  context.textAlign = "right";
  context.strokeStyle = palette.ink;
  context.lineWidth = 1.6;
  for (const [index, [id, lane]] of [...lanes].entries()) {
    const y = LANE * rem * (index + 0.5);
    context.fillStyle = palette.ink2;
    context.fillText(endOfName(context, state.nameOf(id), rem * 3.2), scale.left - rem * 0.75, y + 0.5);
    const spans = lane.filter(({ to }) => to > scale.from);
    context.beginPath();
    for (const [place, { from, to, role, term }] of spans.entries()) {
      const x = Math.max(scale.left, xAt(scale, from));
      const height = (role === "leader" ? 0.65 : 0.16) * rem;
      context.fillStyle = palette.terms[termColour(term)] ?? "";
      if (role !== "dead") context.fillRect(x, y - height / 2, Math.max(1, xAt(scale, to) - x), height);
      else if (spans[place - 1]?.role !== "dead") cross(context, { x, y, size: 5 });
    }
    context.stroke();
  }
}

/** Cuts the beginning of a name that is too wide, because members' names usually differ at their end. */
function endOfName(context: CanvasRenderingContext2D, name: string, width: number): string {
  let shown = name;
  while (shown.length > 1 && context.measureText(shown).width > width) shown = `…${shown.slice(2)}`;
  return shown;
}

/** The extent of a label, in px. */
interface LabelExtent {
  readonly from: number;
  readonly to: number;
}

/** Paints a period without a leader. Returns the extent of its label, if one was drawn. */
function paintLeaderGap(
  context: CanvasRenderingContext2D,
  palette: Palette,
  {
    pause,
    scale,
    top,
    bottom,
    size,
    now,
    taken,
  }: {
    readonly pause: LeaderGap;
    readonly scale: TimeScale;
    readonly top: number;
    readonly bottom: number;
    readonly size: number;
    readonly now: number;
    readonly taken: readonly LabelExtent[];
  },
): readonly LabelExtent[] {
  const x = Math.max(scale.left, xAt(scale, pause.from));
  const width = Math.max(3, xAt(scale, pause.to) - x);
  hatch(context, { x, y: 0, width, height: bottom }, { colour: palette.hatch, lineWidth: 2.4, spacing: 5 });
  if (pause.to < now && pause.to - pause.from < 1000) return [];
  context.font = font({ size });
  context.fillStyle = palette.ink2;
  const text = `no leader for ${duration(pause.to - pause.from)}`;
  const length = context.measureText(text).width;
  const right = scale.left + scale.width;
  // The label goes right of the pause if it fits, else inside it, else left of it.
  let from: number;
  if (x + width + length + 8 < right) from = x + width + 6;
  else if (length + 8 < width) from = x + 6;
  else from = x - length - 6;
  if (taken.some((label) => from < label.to && from + length > label.from)) return [];
  context.textAlign = "left";
  context.fillText(text, from, top + size * 0.8);
  return [{ from: from - 6, to: from + length + 6 }];
}

function paintLine(
  context: CanvasRenderingContext2D,
  line: {
    readonly values: readonly (number | undefined)[];
    readonly scale: TimeScale;
    readonly yOf: (value: number) => number;
    readonly colour: string;
    readonly width: number;
  },
): void {
  const { values, scale, yOf, colour, width } = line;
  context.strokeStyle = colour;
  context.lineWidth = width;
  context.lineJoin = "round";
  context.beginPath();
  let isOpen = false;
  for (const [bin, value] of values.entries()) {
    const x = xAt(scale, scale.from + ((bin + 0.5) / values.length) * (scale.to - scale.from));
    if (value === undefined) isOpen = false;
    else if (isOpen) context.lineTo(x, yOf(value));
    else {
      context.moveTo(x, yOf(value));
      if (values[bin + 1] === undefined) context.lineTo(x + 1.5, yOf(value));
      isOpen = true;
    }
  }
  context.stroke();
}

/** Labels the peak value of a chart. */
function paintPeak(
  context: CanvasRenderingContext2D,
  chart: {
    readonly series: readonly { readonly values: readonly (number | undefined)[] }[];
    readonly yOf: (value: number) => number;
    readonly scale: TimeScale;
    readonly isLog: boolean;
    readonly size: number;
    readonly peak: number;
    readonly taken: readonly LabelExtent[];
    readonly write: (text: string, x: number, y: number, options?: { align?: CanvasTextAlign }) => void;
  },
): void {
  const { series, yOf, scale, isLog, size, peak, write, taken } = chart;
  const values = series.map((one) => one.values).find((all) => all.includes(peak)) ?? [];
  const bin = values.indexOf(peak);
  // Omit the label near the right edge, where the current value is already shown.
  if (bin < 0 || bin > values.length * 0.9) return;
  const text = isLog ? duration(peak) : count(Math.round(peak));
  context.font = font({ size });
  const half = context.measureText(text).width / 2;
  const at = scale.from + ((bin + 0.5) / values.length) * (scale.to - scale.from);
  const x = Math.max(scale.left + half, xAt(scale, at));
  if (taken.some(({ from, to }) => x + half > from && x - half < to)) return;
  write(text, x, yOf(peak) - size * 0.75, { align: "center" });
}

/** The labels at both ends of the axis stay inside it. */
function labelAlignment(ageMs: number, windowMs: number): CanvasTextAlign {
  if (ageMs === windowMs) return "left";
  return ageMs === 0 ? "right" : "center";
}
