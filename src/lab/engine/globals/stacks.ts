// Disables stack traces. Errors are common under faults, and capturing their stacks is expensive.

/** Errors have no stack until the result is disposed. To report an exception, run its seed again without this. */
export function withoutStacks(): Disposable {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  return {
    [Symbol.dispose]() {
      Error.stackTraceLimit = stackTraceLimit;
    },
  };
}
