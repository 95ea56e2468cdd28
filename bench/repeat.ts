// Helpers for closed-loop load with a fixed number of concurrent callers.

/** Calls `act` with 0, 1, 2, ... from `callers` concurrent loops while `shouldContinue`. Returns the count. */
export async function repeat(
  callers: number,
  shouldContinue: (made: number) => boolean,
  act: (number: number) => Promise<unknown>,
): Promise<number> {
  let made = 0;
  const caller = async (): Promise<void> => {
    while (shouldContinue(made)) await act(made++);
  };
  await Promise.all(Array.from({ length: callers }, caller));
  return made;
}

export const times = (count: number) => (made: number) => made < count;

export function during(seconds: number): () => boolean {
  const end = performance.now() + 1000 * seconds;
  return () => performance.now() < end;
}
