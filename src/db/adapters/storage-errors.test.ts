import assert from "node:assert/strict";
import { constants } from "node:os";
import { test } from "node:test";
import { storageError } from "./storage-errors.ts";

test("an exceeded disk quota is reported by name", () => {
  const unknown = `Unknown system error -${constants.errno.EDQUOT}`;
  const { message } = storageError("write the log", new Error(`${unknown}: ${unknown}, write`));
  assert.equal(message, "cannot write the log: EDQUOT: disk quota exceeded, write");
});
