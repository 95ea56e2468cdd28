import assert from "node:assert/strict";
import { test } from "node:test";
import { abortOutcome } from "./aborts.ts";

const kept = (freeMib: number): string =>
  `slow transfers kept 70 MiB of the member's disk space in use, and only ${freeMib} MiB were free`;

test("the endurance test accepts an abort only if a copy of the store did not fit", () => {
  const shortage = "a copy of the store did not fit: it needed 110 MiB, but only 95 MiB were available";
  for (const message of [shortage, `${kept(65)} (${shortage})`, kept(39)])
    assert.match(abortOutcome(message), /aborted/);
  for (const message of [kept(65), `${kept(65)} (a copy of the store failed: EIO)`, "the connection was closed"])
    assert.throws(() => abortOutcome(message), /nothing shows/);
});
