// Runs asynchronous work with bounded concurrency.

/** Calls `act` for each item in order, at most `jobs` at a time. Rejects with the first error. */
export async function inParallel<Item>(
  jobs: number,
  items: readonly Item[],
  act: (item: Item) => Promise<void>,
): Promise<void> {
  const waiting = items[Symbol.iterator]();
  const work = async () => {
    for (const item of waiting) await act(item);
  };
  await Promise.all(Array.from({ length: jobs }, work));
}
