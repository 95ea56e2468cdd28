// The panels of a cause's steps that are on screen: all side by side, or one at a time where they would be too narrow
// to read.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Panel } from "./paint/timeline.ts";

/** In px: room for a heading and an arrow's label. A timeline too narrow for four such panels shows only one. */
const PANEL_WIDTH_MIN = 125;

/** `tabs` chooses the panel; it is undefined while all fit into `width`. The panel of the mistake is shown first. */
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
      {all.map((panel, place) => (
        <button
          type="button"
          key={place}
          class="button"
          aria-pressed={panel === shown}
          onClick={() => setChosen(place)}
        >
          {panel.heading}
        </button>
      ))}
    </fieldset>
  );
  return { panels: all.filter((panel) => panel === shown), tabs };
}
