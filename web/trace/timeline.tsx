// The timeline component: its canvas, its gestures and its tooltip.
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import type { TracedOperation } from "../../src/lab/explain/index.ts";
import type { Palette } from "../shared/term-colour.ts";
import { useCanvas } from "../shared/timeline/canvas.ts";
import { msAt, type TimeRange } from "../shared/timeline/time-scale.ts";
import { useGestures } from "./gestures.ts";
import { DetailSelector } from "./paint/detail.ts";
import { OperationRows } from "./paint/operations.ts";
import { hitTest, type PaintedPanel, paintTimeline, type TimelinePicture } from "./paint/timeline.ts";

/** The element under the pointer. */
export type Target =
  | { readonly kind: "message"; readonly row: number }
  | { readonly kind: "operation"; readonly operation: TracedOperation }
  /** The number of hidden operations, and the height of the client area that would show them. */
  | { readonly kind: "more"; readonly clientsHeight: number }
  | { readonly kind: "moment"; readonly ms: number; readonly member: string | undefined };

export interface TimelineProps {
  readonly picture: Omit<TimelinePicture, "width">;
  readonly palette: Palette;
  readonly label: string;
  readonly event: number | undefined;
  readonly text: string;
  readonly textOf: (target: Target) => string | undefined;
  readonly onRange: (range: TimeRange) => void;
  readonly onPick: (target: Target) => void;
}

export function Timeline({
  picture,
  palette,
  label,
  event,
  text,
  textOf,
  onRange,
  onPick,
}: TimelineProps): JSX.Element {
  const memory = useRef({ detail: new DetailSelector(), rows: new OperationRows() });
  const painted = useRef<readonly PaintedPanel[]>([]);
  const [hint, setHint] = useState<Hint>();
  const { heights, recording, members } = picture;
  const height = heights.axis + heights.lane * members.length + heights.clients;
  const { canvas, width } = useCanvas(height, (context, canvasWidth) => {
    painted.current = paintTimeline(context, palette, { ...picture, width: canvasWidth }, memory.current);
  });

  const targetAt = (x: number, y: number): Target | undefined => {
    const panel = panelAt(painted.current, x);
    if (panel === undefined) return undefined;
    const hit = hitTest(panel, { x, y });
    if (hit !== undefined && "row" in hit) return { kind: "message", row: hit.row };
    if (hit !== undefined && "clientsHeight" in hit) return { kind: "more", ...hit };
    if (hit !== undefined) return { kind: "operation", operation: hit.operation };
    const member = members[Math.floor((y - heights.axis) / heights.lane)];
    return { kind: "moment", ms: msAt(panel.scale, x), member: y < heights.axis ? undefined : member };
  };

  const gestures = useGestures(canvas, {
    scaleAt: (x) => panelAt(painted.current, x)?.scale,
    onRange,
    onClick: (x, y) => {
      const target = targetAt(x, y);
      // The click may move what was under the pointer.
      setHint(undefined);
      if (target !== undefined) onPick(target);
    },
  });
  const point = (pointer: PointerEvent): void => {
    if (gestures.move(pointer)) return setHint(undefined);
    if (pointer.pointerType !== "mouse") return;
    const target = targetAt(pointer.offsetX, pointer.offsetY);
    const tooltip = target === undefined ? undefined : textOf(target);
    setHint(tooltip === undefined ? undefined : { x: pointer.offsetX, y: pointer.offsetY, text: tooltip });
  };

  return (
    <div
      class="timeline"
      role="slider"
      tabIndex={0}
      aria-label={label}
      aria-valuemin={1}
      aria-valuemax={recording.eventCount}
      aria-valuenow={event ?? 1}
      aria-valuetext={text}
      style={{ height: `${height}px` }}
    >
      <canvas
        ref={canvas}
        onPointerDown={gestures.begin}
        onPointerMove={point}
        onPointerUp={gestures.end}
        onPointerCancel={gestures.cancel}
        onPointerLeave={() => setHint(undefined)}
      />
      {hint !== undefined && <HintBox {...hint} width={width} />}
    </div>
  );
}

function panelAt(panels: readonly PaintedPanel[], x: number): PaintedPanel | undefined {
  return panels.find(({ scale }) => x >= scale.left && x <= scale.left + scale.width);
}

interface Hint {
  /** The pointer's position, in px. */
  readonly x: number;
  readonly y: number;
  readonly text: string;
}

/** The tooltip. It appears on the side of the pointer that has more room. */
function HintBox({ x, y, text, width }: Hint & { readonly width: number }): JSX.Element {
  const side = x > width / 2 ? { right: `${width - x + 12}px` } : { left: `${x + 12}px` };
  return (
    <div class="hint" style={{ ...side, top: `${y + 14}px` }}>
      {text}
    </div>
  );
}
