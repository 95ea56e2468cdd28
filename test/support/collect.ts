// `Array.fromAsync`, which the library of ES2024 lacks.

/** All items, once the iteration has ended. */
export async function collect<Item>(items: AsyncIterable<Item>): Promise<readonly Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}
