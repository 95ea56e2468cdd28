// The keyboard shortcuts.
import type { ShortcutList } from "../shared/keys-dialog.tsx";
import type { Playground } from "./playground.ts";
import type { Selection } from "./suggestions.ts";

export interface KeyTargets {
  readonly playground: Playground;
  readonly members: readonly string[];
  readonly selection: Selection | undefined;
  readonly select: (selection: Selection | undefined) => void;
  readonly toggleHelp: () => void;
}

/** The list that `?` shows. */
export const SHORTCUTS: ShortcutList = [
  ["← →", "previous, next event; with Shift: only the selected member's events"],
  ["Space", "play or pause"],
  ["E C V", "next election, commit, violation; with Shift: previous"],
  ["↑ ↓", "select a member"],
  ["Enter", "go to the actions for the selected member"],
  ["Esc", "clear the selection"],
  ["0", "back to the beginning"],
  ["P", "larger text, for projectors"],
  ["?", "show these shortcuts"],
];

/** Handles a key press. Returns whether the key is a shortcut. */
export function handleShortcut(event: KeyboardEvent, targets: KeyTargets): boolean {
  const { playground, select, selection } = targets;
  if (event.ctrlKey || event.metaKey || event.altKey) return false;
  if (event.target instanceof Element && event.target.closest("input, select, textarea")) return false;
  const member = event.shiftKey && selection?.kind === "member" ? selection.member : undefined;
  const direction = event.shiftKey ? -1 : 1;
  switch (event.key.length === 1 ? event.key.toLowerCase() : event.key) {
    case "ArrowRight":
      playground.step(1, member);
      return true;
    case "ArrowLeft":
      playground.step(-1, member);
      return true;
    case "ArrowDown":
    case "ArrowUp":
      selectNext(targets, event.key === "ArrowDown" ? 1 : -1);
      return true;
    case "Enter":
      // Jump to the member's action buttons, because Tab would first stop at every log entry.
      if (selection?.kind !== "member" || !(event.target instanceof Element)) return false;
      if (event.target.getAttribute("data-member") !== selection.member) return false;
      document.querySelector<HTMLElement>(".acting .button")?.focus();
      return true;
    case " ":
      // This key activates a focused button instead.
      if (event.target instanceof HTMLButtonElement) return false;
      playground.togglePlay();
      return true;
    case "e":
      playground.seek("election", direction);
      return true;
    case "c":
      playground.seek("commit", direction);
      return true;
    case "v":
      playground.seek("violation", direction);
      return true;
    case "0":
      playground.goTo(0);
      return true;
    case "p": {
      const { dataset } = document.documentElement;
      if (dataset["size"] === "large") delete dataset["size"];
      else dataset["size"] = "large";
      return true;
    }
    case "?":
      targets.toggleHelp();
      return true;
    case "Escape":
      select(undefined);
      // The browser also uses this key, to close a popover.
      return false;
    default:
      return false;
  }
}

function selectNext({ members, selection, select }: KeyTargets, direction: 1 | -1): void {
  const outside = direction === 1 ? -1 : members.length;
  const index = selection?.kind === "member" ? members.indexOf(selection.member) : outside;
  const member = members[Math.min(members.length - 1, Math.max(0, index + direction))];
  if (member === undefined) return;
  select({ kind: "member", member });
  document.querySelector<HTMLElement>(`[data-member="${member}"]`)?.focus();
}
