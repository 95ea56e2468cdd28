// Tests the files that record lock holders, and the detection of holders that have exited.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, readdirSync, renameSync } from "node:fs";
import { test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { holdersIn, LockLeases, ownIdentity, readSeries, runDirectoryOf, seriesOf, stateOf } from "./index.ts";

test("a process counts as ended only in this boot and namespace", () => {
  const own = ownIdentity();
  const ended = { ...own, pid: spawnSync("true").pid };
  const states = [own, ended, { ...ended, scope: "0" }].map((other) => stateOf(other, own));
  assert.deepEqual(states, ["running", "ended", "unknown"]);
  // The PID was reused, which can be detected only through /proc.
  assert.equal(stateOf({ ...own, startedAt: `${own.startedAt}1` }, own), own.startedAt === "0" ? "running" : "ended");
});

test("a program's own directory `run` is left alone", () => {
  const dir = temporaryDirectory();
  mkdirSync(`${dir}/run/nginx`, { recursive: true });
  chmodSync(`${dir}/run`, 0o755);
  assert.match(runDirectoryOf(dir), /\/run\.keelson$/);
});

const LISTS = { readsLists: true };

async function recordedIn(run: string): Promise<Set<bigint>> {
  return new Set((await Promise.all(holdersIn(run).map(readSeries))).flat());
}

test("when the counter of a series overflows, a second series is recorded", async () => {
  const run = temporaryDirectory();
  const idsLeft = 3n;
  const leases = new LockLeases({ firstCount: 2n ** 20n - idsLeft });
  const used = new Set<bigint>();
  for (let count = 0n; count < idsLeft; count++) used.add(seriesOf(leases.issueId(run, LISTS)));
  assert.equal(used.size, 1);
  used.add(seriesOf(leases.issueId(run, LISTS)));
  assert.deepEqual([await recordedIn(run), used.size], [used, 2]);
});

test("the threads of a process have one file, which gets a series again after a deletion", async () => {
  const run = temporaryDirectory();
  const threads = [new LockLeases(), new LockLeases(), new LockLeases()];
  const lockAll = () => new Set(threads.map((leases) => seriesOf(leases.issueId(run, LISTS))));
  const used = lockAll();
  const [holder = assert.fail("no file"), ...others] = holdersIn(run);
  assert.partialDeepStrictEqual(holder, ownIdentity());
  assert.deepEqual([await recordedIn(run), others], [used, []]);
  renameSync(holder.file, `${run}/deleted`);
  lockAll();
  assert.deepEqual(await recordedIn(run), used);
});

test("a member of 0.3.0 finds the series in a file's name, and so does this one", async () => {
  const run = temporaryDirectory();
  const series = seriesOf(new LockLeases().issueId(run, { readsLists: false }));
  const [, named] = /^holder-([0-9a-f]{1,11})-[1-9]\d{0,8}-\d+-[0-9a-f]+$/.exec(readdirSync(run).join()) ?? [];
  assert.deepEqual([BigInt(`0x${named}`), await recordedIn(run)], [series, new Set([series])]);
});
