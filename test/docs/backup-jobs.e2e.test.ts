// The manual's cron job for backups, with a `keelson` command that fails on demand.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { ROOT } from "../support/repository.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

function runJob({ failures = 0, isLocked = false }) {
  const cwd = temporaryDirectory();
  const text = readFileSync(path.join(ROOT, "docs/operate/production.md"), "utf8");
  const job = /keelson-backup <<'EOF'\n(.*?)\nEOF/s.exec(text)?.[1] ?? assert.fail("the page has no cron job");
  const script = `
    sleep() { :; }
    keelson() { echo >>attempts; [ "$(wc -l <attempts)" -gt ${failures} ] || { echo aborted >&2; return 1; }; }
    ${job.replaceAll("/var/backups/keelson", ".").replace("/etc/keelson/admin.env", "/dev/null")}`;
  writeFileSync(path.join(cwd, "attempts"), "");
  const { status, stderr } = spawnSync("flock", [isLocked ? "." : "unrelated", "sh", "-ec", script], { cwd });
  if (status !== 0) assert.notEqual(stderr.length, 0, "a failure is reported");
  return { status, attempts: readFileSync(path.join(cwd, "attempts")).length };
}

test("the cron job in production.md makes up to three attempts, and never overlaps", () => {
  assert.deepEqual(runJob({}), { status: 0, attempts: 1 });
  assert.deepEqual(runJob({ failures: 2 }), { status: 0, attempts: 3 });
  assert.deepEqual(runJob({ failures: 9 }), { status: 1, attempts: 3 });
  assert.deepEqual(runJob({ isLocked: true }), { status: 1, attempts: 0 });
});
