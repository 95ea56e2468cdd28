// The git worktree in which a release is measured.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { checkOut, hasUncommittedCode, resolveCommit } from "../../scripts/evidence/checkout.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

test("a measurement worktree has the commit and node_modules, but not the clone's edits or bundle", () => {
  const clone = temporaryDirectory();
  const env = { PATH: process.env["PATH"] }; // without the user's configuration
  const git = (...words: string[]) => execFileSync("git", words, { cwd: clone, env, stdio: "pipe" });
  git("init");
  writeFileSync(path.join(clone, "a.ts"), "committed");
  git("add", ".");
  git("-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--message", "change");
  assert.equal(hasUncommittedCode(clone), false);
  writeFileSync(path.join(clone, "a.ts"), "edited");
  assert.equal(hasUncommittedCode(clone), true);
  mkdirSync(path.join(clone, "node_modules/zod"), { recursive: true });
  writeFileSync(path.join(clone, "node_modules/zod/index.js"), "");
  writeFileSync(path.join(clone, "node_modules/.keelson-bundle"), "");
  assert.throws(() => resolveCommit(clone, "missing"), /this clone has no commit missing/);

  const checkout = checkOut(clone, resolveCommit(clone, "HEAD"));
  assert.equal(readFileSync(path.join(checkout.root, "a.ts"), "utf8"), "committed");
  assert.deepEqual(readdirSync(path.join(checkout.root, "node_modules")), ["zod"]);
  checkout[Symbol.dispose]();
  assert.equal(existsSync(checkout.root), false);
  assert.equal(existsSync(path.join(clone, "node_modules/zod/index.js")), true);
});
