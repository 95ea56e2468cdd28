import assert from "node:assert/strict";
import { test } from "node:test";
import { hashSync, verifySync } from "@node-rs/bcrypt";
import { BcryptThreads } from "./bcrypt-threads.ts";

test("BcryptThreads produces hashes in etcd's format, and concurrent calls get their own results", async () => {
  const threads = new BcryptThreads();
  const passwords = Array.from({ length: 10 }, (_, at) => `pässword ${at}`);
  const hashes = await Promise.all(passwords.map((password) => threads.hash(password, 4)));
  assert.ok(hashes.every((hash, at) => hash.startsWith("$2a$04$") && verifySync(passwords[at] ?? "", hash)));
  const hash = hashSync("pässword 3", { cost: 4 });
  const results = await Promise.all(passwords.map((password) => threads.verify(password, hash)));
  assert.deepEqual([results.indexOf(true), results.lastIndexOf(true)], [3, 3]);
});

test("a bcrypt error rejects only the call that caused it", async () => {
  const threads = new BcryptThreads();
  const [wrong, right] = [threads.hash("a", 99), threads.hash("a", 4)];
  await assert.rejects(wrong, /cost/);
  assert.match(await right, /^\$2a\$04\$/);
});
