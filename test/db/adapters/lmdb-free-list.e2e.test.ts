// A regression test for the lmdb-js bug that RELOAD_FREE_LIST in lmdb-file.ts avoids.
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { runProgram } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

const WRITER = path.join(import.meta.dirname, "lmdb-free-list-writer.ts");

/**
 * The bug reads an uninitialized variable, and fails the commit only if that variable is zero. With more threads than
 * transactions, every transaction runs on an unused stack, which contains only zeros.
 */
const FRESH_STACKS = { UV_THREADPOOL_SIZE: "128" };

/** The last free page must be taken at one particular step of a commit. A small transaction takes about 7 pages. */
const FIRST_TRANSACTION_ROWS = [1, 2, 3, 4, 5, 6, 7, 8];

test("a commit succeeds when it uses the last page of a long free list", async () => {
  for (const rows of FIRST_TRANSACTION_ROWS) {
    const file = path.join(temporaryDirectory(), "1.mdb");
    const outcome = await runProgram(process.execPath, [WRITER, file, `${rows}`], { env: FRESH_STACKS });
    assert.deepEqual({ rows, ...outcome }, { rows, status: 0, stdout: "400 rows were deleted\n", stderr: "" });
  }
});
