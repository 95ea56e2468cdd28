// Decides whether a member was allowed to abort a backup or a snapshot transfer.
import assert from "node:assert/strict";
import { RESERVE_MIB } from "../../../../src/db/mvcc/index.ts";

/**
 * Returns the outcome for the report. Throws unless the figures in the member's `message` show that a copy of the store
 * did not fit, or that not even the reserve was free.
 */
export function abortOutcome(message: string): string {
  const [, needed, available] =
    /did not fit: it needed (\d+) MiB, but only (\d+) MiB were available/.exec(message) ?? [];
  const [, free] = /only (\d+) MiB were free/.exec(message) ?? [];
  const lackedSpace = Number(needed) > Number(available) || Number(free) < RESERVE_MIB;
  assert.ok(lackedSpace, `a transfer failed, although nothing shows that its copy did not fit: ${message}`);
  return "aborted because its copy did not fit";
}
