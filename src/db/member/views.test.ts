// This is a compile-time test: each method that would bypass the Raft log must be a type error.
import assert from "node:assert/strict";
import { test } from "node:test";
import { memberInMemory } from "../../../test/support/memory-host.ts";

test("a member's read-only interfaces expose no method that bypasses the Raft log", async () => {
  await using hosted = await memberInMemory();
  const { watchable, replica, auth } = hosted.member;
  const writers = [
    // @ts-expect-error
    watchable.apply,
    // @ts-expect-error
    watchable.store.apply,
    // @ts-expect-error
    watchable.store.commit,
    // @ts-expect-error
    replica.watchable.store.bumpRevision,
    // @ts-expect-error
    replica.propose,
    // @ts-expect-error
    auth.apply,
  ];
  // A misspelled name would be a type error, too.
  for (const writer of writers) assert.equal(typeof writer, "function");
});
