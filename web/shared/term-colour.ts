// The colours of terms, and the theme's palette. Four colours rotate, so adjacent terms differ. The term's number is
// always shown, too.

/** Returns the `data-colour` value for a term: 1 to 4, or 0 for term 0 or an unknown term. */
export function termColour(term: number | undefined): number {
  return term === undefined || term < 1 ? 0 : ((term - 1) % 4) + 1;
}

/** The theme's colours, resolved for a canvas. */
export interface Palette {
  readonly bg: string;
  readonly surface: string;
  readonly sunk: string;
  readonly line: string;
  readonly line2: string;
  readonly ink: string;
  readonly ink2: string;
  readonly ink3: string;
  readonly onSolid: string;
  readonly bad: string;
  readonly hatch: string;
  /** Indexed by `termColour`. */
  readonly terms: readonly string[];
  readonly fills: readonly string[];
}

/** Reads the current theme's colours. Call it again after `onThemeChange` fires. */
export function readPalette(): Palette {
  const probe = document.createElement("i");
  document.body.append(probe);
  const read = (name: string) => {
    probe.style.color = `var(--${name})`;
    return getComputedStyle(probe).color;
  };
  const [terms, fills] = [
    ["ink3", "term1", "term2", "term3", "term4"],
    ["sunk", "fill1", "fill2", "fill3", "fill4"],
  ];
  const palette = {
    bg: read("bg"),
    surface: read("surface"),
    sunk: read("sunk"),
    line: read("line"),
    line2: read("line2"),
    ink: read("ink"),
    ink2: read("ink2"),
    ink3: read("ink3"),
    onSolid: read("on-solid"),
    bad: read("bad"),
    hatch: read("hatch"),
    terms: (terms ?? []).map(read),
    fills: (fills ?? []).map(read),
  };
  probe.remove();
  return palette;
}

/** Calls back when the system switches between light and dark. Returns a function that unsubscribes. */
export function onThemeChange(changed: () => void): () => void {
  const dark = matchMedia("(prefers-color-scheme: dark)");
  dark.addEventListener("change", changed);
  return () => dark.removeEventListener("change", changed);
}
