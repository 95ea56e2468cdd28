// Zooming, panning and clicking on a timeline, by wheel, touch and mouse.
import type { RefObject } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { msAt, type TimeRange, type TimeScale } from "../shared/timeline/time-scale.ts";

export interface Gestures {
  readonly begin: (pointer: PointerEvent) => void;
  /** Handles pointer movement, and returns whether the pointer is dragging. */
  readonly move: (pointer: PointerEvent) => boolean;
  readonly end: (pointer: PointerEvent) => void;
  readonly cancel: (pointer: PointerEvent) => void;
}

export interface GestureEffects {
  /** The scale of the panel at an x coordinate; undefined between panels. */
  readonly scaleAt: (x: number) => TimeScale | undefined;
  readonly onRange: (range: TimeRange) => void;
  readonly onClick: (x: number, y: number) => void;
}

const CLICK_PX = 4;

/** The scale when the gesture began, and the time under each pointer. */
interface GestureStart {
  readonly scale: TimeScale;
  readonly anchors: readonly { readonly id: number; readonly ms: number }[];
}

/** Dragging pans, the wheel or a pinch zooms, and a press without movement is a click. */
export function useGestures(canvas: RefObject<HTMLCanvasElement | null>, effects: GestureEffects): Gestures {
  const latest = useRef(effects);
  latest.current = effects;
  useWheel(canvas, latest);
  const pointers = useRef(new Map<number, { x: number; beganX: number; hasMoved: boolean }>());
  const gestureStart = useRef<GestureStart | undefined>(undefined);
  const resetAnchors = (): void => {
    const [first] = pointers.current.values();
    const scale = first && effects.scaleAt(first.x);
    gestureStart.current = scale && {
      scale,
      anchors: [...pointers.current].map(([id, { x }]) => ({ id, ms: msAt(scale, x) })),
    };
  };
  const releasePointer = ({ pointerId }: PointerEvent): void => {
    pointers.current.delete(pointerId);
    resetAnchors();
  };
  return {
    begin(pointer) {
      if (pointer.button !== 0) return;
      (pointer.currentTarget as Element).setPointerCapture(pointer.pointerId);
      pointers.current.set(pointer.pointerId, { x: pointer.offsetX, beganX: pointer.offsetX, hasMoved: false });
      resetAnchors();
    },
    move(pointer) {
      const tracked = pointers.current.get(pointer.pointerId);
      if (tracked === undefined || gestureStart.current === undefined) return false;
      tracked.x = pointer.offsetX;
      tracked.hasMoved ||= Math.abs(tracked.x - tracked.beganX) > CLICK_PX;
      if (!tracked.hasMoved) return false;
      const { scale, anchors } = gestureStart.current;
      const [one, other] = anchors.map(({ id, ms }) => ({ ms, x: pointers.current.get(id)?.x ?? 0 }));
      if (one === undefined) return false;
      // Keep each pointer anchored to the time at which it was pressed.
      const isPinch = other !== undefined && Math.abs(other.x - one.x) > 20 && other.ms !== one.ms;
      const msPerPx = isPinch
        ? Math.abs((other.ms - one.ms) / (other.x - one.x))
        : (scale.to - scale.from) / scale.width;
      const from = one.ms - (one.x - scale.left) * msPerPx;
      effects.onRange({ from, to: from + scale.width * msPerPx });
      return true;
    },
    end(pointer) {
      const tracked = pointers.current.get(pointer.pointerId);
      releasePointer(pointer);
      if (tracked !== undefined && !tracked.hasMoved) effects.onClick(pointer.offsetX, pointer.offsetY);
    },
    cancel: releasePointer,
  };
}

function useWheel(canvas: RefObject<HTMLCanvasElement | null>, effects: { readonly current: GestureEffects }): void {
  // A listener that prevents scrolling must be registered as not passive.
  useLayoutEffect(() => {
    const onWheel = (wheel: WheelEvent): void => {
      wheel.preventDefault();
      const { scaleAt, onRange } = effects.current;
      const scale = scaleAt(wheel.offsetX);
      if (scale === undefined) return;
      const span = scale.to - scale.from;
      if (wheel.shiftKey || Math.abs(wheel.deltaX) > Math.abs(wheel.deltaY)) {
        const shift = ((wheel.deltaX || wheel.deltaY) / scale.width) * span;
        onRange({ from: scale.from + shift, to: scale.to + shift });
        return;
      }
      const lines = wheel.deltaMode === WheelEvent.DOM_DELTA_LINE ? 30 : 1;
      const factor = 1.0022 ** Math.max(-250, Math.min(250, wheel.deltaY * lines));
      const at = msAt(scale, wheel.offsetX);
      onRange({ from: at - (at - scale.from) * factor, to: at + (scale.to - at) * factor });
    };
    const element = canvas.current;
    element?.addEventListener("wheel", onWheel, { passive: false });
    return () => element?.removeEventListener("wheel", onWheel);
  }, []);
}
