// Assertions for invariants. They stay enabled in production, because a replica that violates an invariant must stop.

/** An invariant says what must be true, so without this prefix, a failure would read like a success. */
export const ASSERTION_PREFIX = "invariant violated: ";

/** Thrown when an invariant is violated. This indicates a bug in Keelson, not invalid input. */
export class AssertionError extends Error {
  override readonly name = "AssertionError";
}

/** Throws AssertionError unless `condition` holds. `invariant` says, in words, what must be true. */
export function assert(condition: boolean, invariant: string): asserts condition {
  if (!condition) throw new AssertionError(ASSERTION_PREFIX + invariant);
}

/** Returns the invariant that was passed to a failed `assert`, or the message of any other error. */
export function invariantOf({ message }: Error): string {
  return message.startsWith(ASSERTION_PREFIX) ? message.slice(ASSERTION_PREFIX.length) : message;
}

/** Ends an exhaustive `switch`: compiles only when every member of the union has been handled. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable case: ${JSON.stringify(value)}`);
}
