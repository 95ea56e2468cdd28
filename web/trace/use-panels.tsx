// Chooses which step panels of a diagnosis to show: all side by side, or one at a time if they would be too narrow to
// read.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Panel } from "./paint/timeline.ts";

/** The width in px that a heading and an arrow label need. A timeline too narrow for four panels shows only one. */
const PANEL_WIDTH_MIN = 125;

/**
 * Returns the visible panels, and tabs for switching between them if they don't all fit into `width`. The panel with
 * the violation is selected initially.
 */
export function usePanels(
  all: readonly Panel[],
  width: number,
): { readonly panels: readonly Panel[]; readonly tabs: JSX.Element | undefined } {
  const [chosen, setChosen] = useState<number>();
  if (all.length === 1 || Math.max(4, all.length) * PANEL_WIDTH_MIN <= width) return { panels: all, tabs: undefined };
  const shown = all[chosen ?? -1] ?? all.findLast(({ isBroken }) => isBroken) ?? all.at(-1);
  const tabs = (
    <fieldset class="panel-tabs">
      <legend class="for-readers">Step in the diagram</legend>
      {all.map((panel, index) => (
        <button
          type="button"
          key={index}
          class="button"
          aria-pressed={panel === shown}
          onClick={() => setChosen(index)}
        >
          {panel.heading}
        </button>
      ))}
    </fieldset>
  );
  return { panels: all.filter((panel) => panel === shown), tabs };
}
