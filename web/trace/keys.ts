// The page's keyboard shortcuts, and the list that `?` shows.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { TraceNodeId } from "../../src/lab/trace/index.ts";
import type { ShortcutList } from "../shared/keys-dialog.tsx";
import type { Goal, SeekOptions } from "./search/navigation.ts";

export const SHORTCUTS: ShortcutList = [
  ["← →", "previous, next event; with Shift: only the selected member's events"],
  ["E", "next election; with Shift: previous"],
  ["C", "next commit; with Shift: previous"],
  ["V", "next broken rule; with Shift: previous"],
  ["Space", "play or pause"],
  ["+ −", "zoom"],
  ["0", "whole run"],
  ["↑ ↓", "select a member"],
  ["Enter", "explain the selected member"],
  ["Esc", "clear the selection"],
  ["/", "search"],
  ["P", "larger text, for projectors"],
  ["?", "show these shortcuts"],
];

/** Handles the shortcuts common to all viewer pages: larger text, help, and search if available. */
export function usePageKeys(search?: () => void): {
  readonly areKeysShown: boolean;
  readonly hideKeys: () => void;
} {
  const [areKeysShown, setKeysShown] = useState(false);
  useLayoutEffect(() => {
    const onKeyDown = (event: KeyboardEvent): void => {
      if (isBrowserShortcutOrTyping(event)) return;
      if (event.key === "/" && search !== undefined) search();
      else if (event.key === "?") setKeysShown((areShown) => !areShown);
      else if (event.key.toLowerCase() === "p") {
        const { dataset } = document.documentElement;
        dataset["size"] = dataset["size"] === "large" ? "" : "large";
        dispatchEvent(new Event("resize"));
      } else return;
      event.preventDefault();
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, []);
  return { areKeysShown, hideKeys: () => setKeysShown(false) };
}

export interface KeyActions {
  readonly member: TraceNodeId | undefined;
  readonly walk: (walk: SeekOptions) => void;
  readonly zoom: (factor: number) => void;
  readonly reset: () => void;
  readonly clear: () => void;
  readonly moveMember: (by: 1 | -1) => void;
  readonly explain: () => void;
}

const GOALS: Readonly<Record<string, Goal>> = { e: "election", c: "commit", v: "violation" };
const PLAY_MS = 250;
const ZOOM_FACTOR = 1.5;

export function useKeys(actions: KeyActions): void {
  const latest = useRef(actions);
  latest.current = actions;
  // Not useEffect, which runs after the next frame: a key that is pressed as soon as the run appears would be lost.
  useLayoutEffect(() => {
    let playing: ReturnType<typeof setInterval> | undefined;
    const togglePlay = (): void => {
      if (playing === undefined) {
        playing = setInterval(() => latest.current.walk({ goal: "event", direction: 1 }), PLAY_MS);
      } else {
        clearInterval(playing);
        playing = undefined;
      }
    };
    const onKeyDown = (event: KeyboardEvent): void => {
      const { key, shiftKey } = event;
      if (isBrowserShortcutOrTyping(event)) return;
      const { walk, member, zoom, reset, clear, moveMember, explain } = latest.current;
      const goal = GOALS[key.toLowerCase()];
      const direction = shiftKey ? -1 : 1;
      if (goal !== undefined) walk({ goal, direction });
      else if (key === "ArrowRight" || key === "ArrowLeft") {
        walk({ goal: "event", direction: key === "ArrowRight" ? 1 : -1, member: shiftKey ? member : undefined });
      } else if (key === "ArrowUp" || key === "ArrowDown") moveMember(key === "ArrowDown" ? 1 : -1);
      else if (key === "+" || key === "=") zoom(1 / ZOOM_FACTOR);
      else if (key === "-" || key === "−") zoom(ZOOM_FACTOR);
      else if (key === "0") reset();
      else if (key === "Escape") clear();
      else if (key === "Enter") explain();
      else if (key === " ") togglePlay();
      else return;
      event.preventDefault();
    };
    addEventListener("keydown", onKeyDown);
    return () => {
      removeEventListener("keydown", onKeyDown);
      clearInterval(playing);
    };
  }, []);
}

/** Whether the key press belongs to the browser or to the focused control, and so must not trigger a page shortcut. */
export function isBrowserShortcutOrTyping({ ctrlKey, metaKey, altKey, key, target }: KeyboardEvent): boolean {
  const owners = key === "Enter" || key === " " ? `${FIELDS}, button, a, summary` : FIELDS;
  return ctrlKey || metaKey || altKey || (target instanceof Element && target.matches(owners));
}

const FIELDS = "input, textarea, select";
