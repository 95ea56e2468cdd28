import assert from "node:assert/strict";
import { test } from "node:test";
import { hashSync, verifySync } from "@node-rs/bcrypt";
import { BcryptThreads } from "./bcrypt-threads.ts";

test("hashes have etcd's form, and each of many calls gets its own result", async () => {
  const threads = new BcryptThreads();
  const passwords = Array.from({ length: 10 }, (_, at) => `pässword ${at}`);
  const hashes = await Promise.all(passwords.map((password) => threads.hash(password, 4)));
  assert.ok(hashes.every((hash, at) => hash.startsWith("$2a$04$") && verifySync(passwords[at] ?? "", hash)));
  const hash = hashSync("pässword 3", { cost: 4 });
  const results = await Promise.all(passwords.map((password) => threads.verify(password, hash)));
  assert.deepEqual([results.indexOf(true), results.lastIndexOf(true)], [3, 3]);
});

test("an error rejects its own call only", async () => {
  const threads = new BcryptThreads();
  const [wrong, right] = [threads.hash("a", 99), threads.hash("a", 4)];
  await assert.rejects(wrong, /cost/);
  assert.match(await right, /^\$2a\$04\$/);
});
