// Suggestions for a misspelt name: a flag, a variable, a key of a file, a command.

/**
 * Returns the known names that are closest to `name`, ignoring case and treating "_" as "-". A name may be one edit
 * away, or two if `name` has more than five characters. Names of one or two characters must match exactly, because they
 * would be close to too many others.
 */
export function similarNames(name: string, known: Iterable<string>): readonly string[] {
  const wanted = normalized(name);
  const editsMax = Math.min(2, Math.floor(wanted.length / 3));
  const candidates = [...known]
    .filter((one) => Math.abs(one.length - wanted.length) <= editsMax)
    .map((one) => ({ one, edits: editDistance(wanted, normalized(one)) }));
  const fewest = Math.min(editsMax, ...candidates.map(({ edits }) => edits));
  return candidates.filter(({ edits }) => edits === fewest).map(({ one }) => one);
}

/** Returns an error message suffix such as "; did you mean a or b?", or "" if there are no names. */
export function didYouMean(names: readonly string[]): string {
  return names.length === 0 ? "" : `; did you mean ${names.join(" or ")}?`;
}

function normalized(name: string): string {
  return name.toLowerCase().replaceAll("_", "-");
}

/** Optimal string alignment distance: an edit inserts, deletes or replaces a character, or swaps two neighbours. */
function editDistance(a: string, b: string): number {
  const rows: number[][] = [];
  const at = (i: number, j: number): number => (i === 0 || j === 0 ? i + j : (rows[i]?.[j] ?? 0));
  for (let i = 1; i <= a.length; i++) {
    const row: number[] = [];
    rows[i] = row;
    for (let j = 1; j <= b.length; j++) {
      const isSwap = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      const replaced = at(i - 1, j - 1) + (a[i - 1] === b[j - 1] ? 0 : 1);
      row[j] = Math.min(at(i - 1, j) + 1, at(i, j - 1) + 1, replaced, isSwap ? at(i - 2, j - 2) + 1 : replaced);
    }
  }
  return at(a.length, b.length);
}
