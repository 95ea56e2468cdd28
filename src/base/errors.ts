// The base class of usage errors, and helpers for caught values, which need not be Error instances.

/**
 * A mistake that the user can correct, such as a wrong flag or an invalid file. The CLI prints its message
 * without a stack trace, and exits with status 2.
 */
export abstract class UsageError extends Error {}

/** The message of an Error, or any other value as text. */
export function messageOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}

/** Like `messageOf`, with the stack trace if there is one. For reports of bugs. */
export function stackOf(thrown: unknown): string {
  return (thrown instanceof Error ? thrown.stack : undefined) ?? messageOf(thrown);
}

/** The value itself if it is an Error, otherwise an Error with its text. */
export function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}

/** Whether the error comes from a failed system call (such as a full disk or a missing file) rather than a bug. */
export function isSystemError(error: unknown): error is Error & { readonly code?: string } {
  return error instanceof Error && "syscall" in error;
}
