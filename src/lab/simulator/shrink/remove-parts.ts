// Delta debugging (Zeller and Hildebrandt 2002): removal of large chunks from a list, then of smaller ones, down to
// single items.
import type { ShrinkSteps } from "./search.ts";

/**
 * Calls `keep` with the list `current()` minus one chunk at a time. If `keep` returns true, `current` must return that
 * shorter list, or a subset of it, from then on. Later chunks are tried first, because events after the failure matter
 * least. Ends when no single item can be removed.
 */
export function* removeParts<Item>(
  current: () => readonly Item[],
  keep: (rest: readonly Item[]) => ShrinkSteps<boolean>,
): ShrinkSteps<void> {
  let size = Math.ceil(current().length / 2);
  while (size >= 1) {
    let removed = false;
    let end = current().length;
    while (end > 0) {
      const items = current();
      const from = Math.max(0, end - size);
      if (yield* keep([...items.slice(0, from), ...items.slice(end)])) removed = true;
      end = Math.min(from, current().length);
    }
    if (size === 1 && !removed) return;
    size = size === 1 ? 1 : Math.ceil(size / 2);
    if (size > current().length) size = Math.ceil(current().length / 2);
  }
}
