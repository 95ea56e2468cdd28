// The time axis: each member's roles over time, the visitor's acts, and the cursor.
import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { onThemeChange, readPalette } from "../../shared/term-colour.ts";
import { paintAxis, paintCursor } from "../../shared/timeline/axis.ts";
import { laneY, paintLanes } from "../../shared/timeline/lanes.ts";
import { font } from "../../shared/timeline/shapes.ts";
import { msAt, type TimeScale, xAt } from "../../shared/timeline/time-scale.ts";
import { demonstrationOf } from "../bugs/demonstrations.ts";
import type { Playground } from "../playground.ts";
import { rem, useSize } from "../use-size.ts";
import { describeAction, formatAction, inTimeOrder, type UserAction } from "../user-actions.ts";

/** The width of the members' names, left of the lanes. */
const NAMES_WIDTH = 92;
const NAMES_NARROW = 30;
const EDGE = 8;
const LANES_HEIGHT = 76;
/** The minimum height of a lane, which keeps seven names readable. */
const LANE_MIN = 12.5;
const AXIS_HEIGHT = 22;
/** Room above the lanes for the cursor's mark. */
const TOP = 8;
/** The opacity of the overlay that dims the future. */
const FUTURE_OVERLAY_OPACITY = 0.55;
/** The width of a collapsed label, in px. */
const LABEL_MIN = 10;
/** A label narrower than this collapses to a marker without text. */
const TEXT_WIDTH_MIN = 56;

export function TimeAxis({
  playground,
  members,
}: {
  readonly playground: Playground;
  readonly members: readonly string[];
}): JSX.Element {
  const { recording, at, axisRange: strip, plan } = playground;
  const canvas = useRef<HTMLCanvasElement>(null);
  const [container, { width, zoom }] = useSize<HTMLDivElement>();
  const [palette, setPalette] = useState(readPalette);
  useEffect(() => onThemeChange(() => setPalette(readPalette())), []);
  const left = width < 600 ? NAMES_NARROW : NAMES_WIDTH;
  const scale: TimeScale = { ...strip, left, width: width - left - EDGE };
  const lanesHeight = Math.max(LANES_HEIGHT, members.length * LANE_MIN);
  const height = TOP + lanesHeight + AXIS_HEIGHT;
  useLayoutEffect(() => {
    const context = canvas.current?.getContext("2d");
    if (canvas.current === null || context == null || width === 0) return;
    const density = devicePixelRatio * zoom;
    canvas.current.width = width * density;
    canvas.current.height = height * density;
    context.scale(density, density);
    const laneHeight = lanesHeight / Math.max(1, members.length);
    const layout = { scale, top: TOP, laneHeight, barHeight: Math.min(8, laneHeight * 0.65), lineWidth: 2.5, members };
    paintLanes(context, palette, recording, layout);
    const now = xAt(scale, at);
    context.globalAlpha = playground.isFutureHidden ? 1 : FUTURE_OVERLAY_OPACITY;
    context.fillStyle = palette.surface;
    context.fillRect(now, TOP, Math.max(0, scale.left + scale.width - now + 1), lanesHeight);
    context.globalAlpha = 1;
    context.strokeStyle = palette.line2;
    for (const act of plan.acts) {
      const x = Math.round(xAt(scale, act.at)) + 0.5;
      if (x < scale.left || (playground.isFutureHidden && act.at > at)) continue;
      context.beginPath();
      context.moveTo(x, 0);
      context.lineTo(x, TOP + lanesHeight);
      context.stroke();
    }
    context.font = font({ size: 12 });
    context.fillStyle = palette.ink2;
    context.textAlign = "right";
    context.textBaseline = "middle";
    for (const [index, member] of members.entries()) context.fillText(member, left - 12, laneY(layout, index));
    paintAxis(context, palette, { scale, labelY: TOP + lanesHeight + 12, withUnit: true });
    paintCursor(context, palette, { scale, ms: at, from: 0, to: TOP + lanesHeight + 2 });
  });
  const seekToPointer = (event: PointerEvent & { readonly currentTarget: HTMLCanvasElement }) => {
    const x = (event.clientX - event.currentTarget.getBoundingClientRect().left) / zoom;
    playground.goTo(Math.max(strip.from, Math.min(strip.to, msAt(scale, x))));
  };
  return (
    <div class="strip" ref={container}>
      <Labels playground={playground} scale={scale} />
      <canvas
        ref={canvas}
        style={{ height: rem(height) }}
        role="slider"
        tabIndex={0}
        aria-label="Moment"
        aria-valuemin={0}
        aria-valuemax={Math.round(strip.to)}
        aria-valuenow={Math.round(at)}
        aria-valuetext={`${(at / 1000).toFixed(3)} s`}
        onPointerDown={(event) => {
          event.currentTarget.setPointerCapture(event.pointerId);
          seekToPointer(event);
        }}
        onPointerMove={(event) => {
          if (event.buttons === 1) seekToPointer(event);
        }}
      />
    </div>
  );
}

/** The visitor's acts, at their times. A click undoes one. */
function Labels({ playground, scale }: { readonly playground: Playground; readonly scale: TimeScale }): JSX.Element {
  const { plan, at } = playground;
  const to = playground.isFutureHidden ? at : scale.to;
  const shown = inTimeOrder(plan.acts).filter((act) => act.at >= scale.from && act.at <= to);
  const end = scale.left + scale.width + EDGE;
  // Simultaneous acts are offset, so that each stays visible.
  const labelXs: number[] = [];
  const heading = demonstrationOf(plan) === undefined ? "You changed" : "Script";
  for (const act of shown) {
    labelXs.push(Math.max(xAt(scale, act.at), (labelXs.at(-1) ?? Number.NEGATIVE_INFINITY) + LABEL_MIN + 3));
  }
  return (
    <ol class="labels" aria-label={heading}>
      <span class="quiet" aria-hidden="true">
        {heading}
      </span>
      {shown.map((act, index) => {
        const x = labelXs[index] ?? 0;
        const availableWidth = (labelXs[index + 1] ?? end) - x - 3;
        const isShort = availableWidth < TEXT_WIDTH_MIN;
        return (
          <li
            key={formatAction(act)}
            style={{ left: rem(x), "--room": rem(Math.max(LABEL_MIN, availableWidth)) }}
            data-is-short={isShort || undefined}
          >
            <UndoButton act={act} playground={playground} isInFuture={act.at > at} />
          </li>
        );
      })}
    </ol>
  );
}

function UndoButton({
  act,
  playground,
  isInFuture,
}: {
  readonly act: UserAction;
  readonly playground: Playground;
  readonly isInFuture: boolean;
}): JSX.Element {
  const description = describeAction(act);
  const rejection = playground.rejected.find((each) => each.act === act)?.text;
  return (
    <button
      type="button"
      class="undo"
      title={`${rejection ?? `${description}, at ${(act.at / 1000).toFixed(3)} s.`} Click to undo`}
      aria-label={`Undo: ${description}`}
      data-is-rejected={rejection !== undefined || undefined}
      data-is-to-come={isInFuture || undefined}
      onClick={() => playground.undo(act)}
    >
      {description}
    </button>
  );
}
