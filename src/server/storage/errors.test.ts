import assert from "node:assert/strict";
import { constants } from "node:os";
import { test } from "node:test";
import { getSystemErrorName } from "node:util";
import { StorageError } from "../../db/wal/index.ts";
import { isDiskFull } from "./errors.ts";

test("a full disk, an exceeded disk quota and a file size limit count as a full disk, but an I/O error doesn't", () => {
  const verdicts = (["ENOSPC", "EDQUOT", "EFBIG", "EIO"] as const).map((name) => {
    const errno = -constants.errno[name];
    const cause = Object.assign(new Error(name), { errno, code: getSystemErrorName(errno) });
    return isDiskFull(new StorageError("cannot write", { cause }));
  });
  assert.deepEqual(verdicts, [true, true, true, false]);
});
