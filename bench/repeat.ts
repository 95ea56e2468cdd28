// A closed loop of callers.

/** Calls `act` with the numbers from 0 on, `callers` at a time, while `goesOn`. Returns how often it did. */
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
