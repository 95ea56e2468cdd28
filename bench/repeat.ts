// Helpers for closed-loop load with a fixed number of concurrent callers.

/** Calls `act` with 0, 1, 2, ... at a concurrency of `callers` while `goesOn` is true. Returns the call count. */
export async function repeat(
  callers: number,
  goesOn: (made: number) => boolean,
  act: (number: number) => Promise<unknown>,
): Promise<number> {
  let made = 0;
  const caller = async (): Promise<void> => {
    while (goesOn(made)) await act(made++);
  };
  await Promise.all(Array.from({ length: callers }, caller));
  return made;
}

export const times = (count: number) => (made: number) => made < count;

export function during(seconds: number): () => boolean {
  const end = performance.now() + 1000 * seconds;
  return () => performance.now() < end;
}
