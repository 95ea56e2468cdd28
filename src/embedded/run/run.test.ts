// The record of lock holders, and the judgement of their processes.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync } from "node:fs";
import { test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { holdersIn, LockLeases, ownIdentity, runDirectoryOf, seriesOf, stateOf } from "./index.ts";

test("a process counts as ended only in this boot and namespace", () => {
  const own = ownIdentity();
  const ended = { ...own, pid: spawnSync("true").pid };
  const states = [own, ended, { ...ended, scope: "0" }].map((other) => stateOf(other, own));
  assert.deepEqual(states, ["running", "ended", "unknown"]);
  // Its id was used again. Only /proc shows that.
  assert.equal(stateOf({ ...own, startedAt: `${own.startedAt}1` }, own), own.startedAt === "0" ? "running" : "ended");
});

test("a program's own directory `run` is left alone", () => {
  const dir = temporaryDirectory();
  mkdirSync(`${dir}/run/nginx`, { recursive: true });
  chmodSync(`${dir}/run`, 0o755);
  assert.match(runDirectoryOf(dir), /\/run\.keelson$/);
});

test("after a million locks, a second series is recorded", async () => {
  const run = temporaryDirectory();
  const leases = new LockLeases();
  const used = new Set<bigint>();
  for (let count = 0; count <= 2 ** 20; count++) used.add(seriesOf(leases.nextIn(run)));
  const holders = await holdersIn(run);
  assert.deepEqual(new Set(holders.map(({ series }) => series)), used);
  assert.partialDeepStrictEqual(holders, [ownIdentity(), ownIdentity()]);
});
