// The retry loop for idempotent commands, which can safely start over at any point.
import { setTimeout as delay } from "node:timers/promises";
import { IndeterminateError, type RpcCode, RpcError } from "../../client/index.ts";
import { errorNameOf } from "../../client/internal/index.ts";
import { CommandFailure, type Session } from "./session.ts";

const PAUSE_MS = 250;
const TRANSIENT_CODES: readonly RpcCode[] = ["unavailable", "deadline-exceeded"];

/** Thrown when a precondition does not hold yet, so that the command is retried. */
export class RetryableFailure extends CommandFailure {}

/** Returns true for a temporary error, such as one caused by an election or a restart. */
export function isTransient(error: unknown): error is Error {
  if (error instanceof RetryableFailure || error instanceof IndeterminateError) return true;
  // A new cluster returns this error until all its members have connected.
  if (errorNameOf(error) === "unsupported-by-members") return true;
  return error instanceof RpcError && TRANSIENT_CODES.includes(error.code);
}

/** Repeats `attempt` after transient errors. No attempt begins after --command-timeout. */
export async function retryTransient({ flags }: Session, attempt: () => Promise<void>): Promise<void> {
  const deadlineMs = performance.now() + flags.commandTimeout;
  for (; ; await delay(PAUSE_MS)) {
    try {
      return await attempt();
    } catch (error) {
      if (!isTransient(error) || performance.now() + PAUSE_MS >= deadlineMs) throw error;
    }
  }
}
