// A minimap of the whole run, with a frame around the range that the timeline shows.
import type { JSX } from "preact";
import type { Recording } from "../../src/lab/explain/index.ts";
import type { TraceNodeId } from "../../src/lab/trace/index.ts";
import type { Palette } from "../shared/term-colour.ts";
import { paintAxis } from "../shared/timeline/axis.ts";
import { useCanvas } from "../shared/timeline/canvas.ts";
import { paintLanes } from "../shared/timeline/lanes.ts";
import { msAt, type TimeRange, type TimeScale, xAt } from "../shared/timeline/time-scale.ts";
import { paintProbes, paintSpares } from "./paint/remarks.ts";

export interface WholeRunProps {
  readonly recording: Recording;
  readonly members: readonly TraceNodeId[];
  /** Changes when the recording has grown. */
  readonly eventCount: number;
  /** Whether loading has finished. Roles that are inferred from messages are available only then. */
  readonly isRead: boolean;
  readonly whole: TimeRange;
  /** Undefined if the whole run is shown. */
  readonly shown: TimeRange | undefined;
  readonly palette: Palette;
  readonly onRange: (range: TimeRange) => void;
}

const LANES_HEIGHT = 36;
const HEIGHT = 62;
const FRAME_MIN = 8;

export function WholeRun(props: WholeRunProps): JSX.Element {
  const { recording, members, eventCount, isRead, whole, shown, palette, onRange } = props;
  const scaleOf = (width: number): TimeScale => ({ ...whole, left: 0, width: Math.max(1, width - 2) });
  const paint = (context: CanvasRenderingContext2D, canvasWidth: number): void => {
    const scale = scaleOf(canvasWidth);
    const laneHeight = LANES_HEIGHT / Math.max(1, members.length);
    const barHeight = Math.min(6, laneHeight * 0.85);
    const layout = { scale, members, top: 4, laneHeight, barHeight, lineWidth: 1.2 };
    paintLanes(context, palette, recording, layout);
    paintSpares(context, { ...palette, surface: palette.bg }, recording, layout);
    paintProbes(context, palette, recording, layout);
    paintAxis(context, palette, { scale, labelY: 53, withUnit: true, apartPx: 110 });
    context.fillStyle = palette.bad;
    for (const { violation } of recording.violations) {
      const x = xAt(scale, violation.at);
      context.fillRect(x - 1, 2, 1.5, LANES_HEIGHT + 4);
      context.fillRect(x - 1, 0, 8, 6);
    }
  };
  const { canvas, width } = useCanvas(HEIGHT, paint, [recording, eventCount, isRead, whole.to, palette]);
  const scale = scaleOf(width);

  const move = (pointer: PointerEvent): void => {
    if ((pointer.buttons & 1) === 0) return;
    const half = shown === undefined ? (whole.to - whole.from) / 20 : (shown.to - shown.from) / 2;
    const at = msAt(scale, pointer.offsetX);
    onRange({ from: at - half, to: at + half });
  };
  return (
    <div class="whole-run">
      <canvas
        ref={canvas}
        onPointerDown={(pointer) => {
          pointer.currentTarget.setPointerCapture(pointer.pointerId);
          move(pointer);
        }}
        onPointerMove={move}
      />
      {shown !== undefined && <div class="frame" style={frameOf(scale, shown)} />}
    </div>
  );
}

function frameOf(scale: TimeScale, { from, to }: TimeRange): { readonly left: string; readonly width: string } {
  const [left, right] = [xAt(scale, Math.max(scale.from, from)), xAt(scale, Math.min(scale.to, to))];
  const width = Math.max(FRAME_MIN, right - left);
  return { left: `${(left + right - width) / 2}px`, width: `${width}px` };
}
