// Tests the automatic repairs of --initial-cluster-state=auto with real processes and files. The simulator's "join"
// system covers the race conditions.

import assert from "node:assert/strict";
import { globSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { MemberRecord } from "../../../src/server/identity/index.ts";
import {
  clientOf,
  copyVolume,
  createAuto,
  createLike,
  fetchText,
  idsIn,
  leaderFirst,
  read,
  wipe,
  write,
} from "../../support/cluster/auto-cluster.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { eventually } from "../../support/eventually.ts";

const BUDGET = 3;
const VALUE = "v".repeat(200);

/** Flips a bit in every copy of the value. */
function flipIn(files: string): void {
  for (const file of globSync(files)) {
    const bytes = readFileSync(file);
    for (let at = bytes.indexOf(VALUE); at >= 0; at = bytes.indexOf(VALUE, at + VALUE.length)) bytes[at] = 0x77;
    writeFileSync(file, bytes);
  }
}

const DAMAGES: Readonly<Record<string, (directory: string) => void>> = {
  "a bit of the log": (directory) => flipIn(`${directory}/wal/*.wal`),
  "a bit of the store": (directory) => flipIn(`${directory}/store/*/*.sqlite`),
  "a store that crashes every start": (directory) => writeFileSync(`${directory}/reading`, "\n".repeat(3)),
  "a missing log": (directory) => rmSync(`${directory}/wal`, { recursive: true }),
  "a digit of the identity": (directory) => {
    const text = readFileSync(`${directory}/identity.json`, "utf8");
    writeFileSync(
      `${directory}/identity.json`,
      text.replace(/(?<="memberId": ")./, (digit) => (digit === "2" ? "3" : "2")),
    );
  },
};

const setAside = ({ dataDir }: MemberProcess) => readdirSync(dataDir).filter((name) => name.startsWith("member."));

describe("automatic member repair", { concurrency: 2 }, () => {
  test("a corrupt member is quarantined and replaced, waits without a quorum, and exits if it has no peers", async () => {
    await using cluster = await createAuto({});
    await cluster.startMembers();
    const [m1, m2, m3] = [cluster.member(0), cluster.member(1), cluster.member(2)];
    for (const [round, [name, damage]] of Object.entries(DAMAGES).entries()) {
      await write(m3, name, VALUE);
      await write(m3, "later");
      await m3.stop();
      damage(path.join(m3.dataDir, "member"));
      if (round === 0) await m2.stop();
      m3.start();
      if (round === 0) {
        await m3.logs(/\.wal: .* has no leader .*Recover without a majority/);
        assert.deepEqual(setAside(m3), []);
        m2.start();
      }
      if (round === BUDGET) {
        await m3.logs(/was replaced 3 times within a day.* delete \S+\/repairs,/);
        const metrics = await fetchText(m3, "/metrics");
        for (const line of [/^keelson_recent_repairs 3$/m, /^keelson_member_waiting\{cause="budget"\} 1$/m])
          assert.match(metrics, line);
        assert.match(metrics, /^keelson_moved_aside_bytes \d{5,}$/m);
        assert.equal(setAside(m3).length, BUDGET);
        rmSync(path.join(m3.dataDir, "repairs"));
      }
      await m3.ready();
      assert.equal(await read(m3, name), VALUE, name);
      assert.equal(setAside(m3).length, round + 1, name);
      assert.match(await fetchText(m3, "/metrics"), /^keelson_repairs_total\{kind="member-replaced"\} 1$/m);
    }
    await using client = clientOf(m1);
    assert.equal((await client.cluster.members()).length, 3);
    await m3.stop();
    m3.addFlags("--max-moved-aside=0");
    await cluster.startMembers([m3]);
    assert.deepEqual(setAside(m3), ["member.damaged"], "the newest damaged copy stays");

    await using lone = await createAuto({ size: 1 });
    await lone.startMembers();
    const only = lone.member(0);
    for (const key of ["a", "b"]) await write(only, key, VALUE);
    await only.stop();
    flipIn(`${only.dataDir}/member/wal/*.wal`);
    only.start();
    assert.equal(await only.ended(), 2);
    assert.deepEqual(setAside(only), []);
  });

  test("starting without auto overrides the corrupt flag in the identity file, but not the rolled-back flag", async () => {
    await using cluster = await Cluster.start({ product: "keelson" });
    const member = cluster.member(0);
    const restartAs = async (unfitness: "corrupt" | "rolled-back"): Promise<void> => {
      await member.stop();
      MemberRecord.open(path.join(member.dataDir, "member", "identity.json"))?.foundUnfit(unfitness);
      member.start();
    };
    await restartAs("corrupt");
    await member.logs(/overrides a safety flag in identity\.json: a CORRUPT alarm/);
    await restartAs("rolled-back");
    assert.equal(await member.ended(), 2);
    assert.match(member.log, /its disk was rolled back: .+ keelson member remove .+ --force-new-cluster/);
    member.addFlags("--force-new-cluster");
    await cluster.startMembers();
    await member.logs(/overrides a safety flag in identity\.json: the log lacks entries/);
  });

  test("a rolled-back member, a leader with a CORRUPT alarm and a renamed machine are replaced", async () => {
    await using cluster = await createAuto({ flags: ["--cluster-size=3", "--election-timeout=2000"] });
    await cluster.startMembers();
    const [leader, follower, other] = await leaderFirst(cluster);
    await using client = clientOf(other);
    const before = await idsIn(client);
    const snapshot = path.join(cluster.directory, "snapshot");
    await copyVolume(follower, snapshot);
    for (const key of ["a", "b", "c"]) await write(follower, key);
    await wipe(follower);
    renameSync(snapshot, follower.dataDir);
    await cluster.startMembers([follower]);
    assert.equal(await read(follower, "c"), "1");
    // Only the leader that received the acknowledgements can detect the rollback. After an election, the follower just
    // catches up.
    if (leader.log.includes("has lost its log") && !/became leader/.test(other.log))
      assert.deepEqual(setAside(follower), [`member.removed-${before[follower.name]?.toString(16)}`]);

    const memberID = `${before[leader.name]}`;
    const alarm = { method: "POST", body: JSON.stringify({ action: "ACTIVATE", alarm: "CORRUPT", memberID }) };
    await eventually(
      "the alarm is raised",
      async () => (await fetch(`${other.clientUrl}/v3/maintenance/alarm`, alarm)).ok,
    );
    assert.equal(await fetchText(other, "/readyz/data_corruption"), "ok\n");
    await leader.logs(/quarantined the data of the removed member/);
    await leader.ready();
    await write(leader, "after the alarm");

    await follower.kill();
    const successor = await createLike(cluster, follower, "m4");
    successor.addFlags("--name=m4", "--cluster-size=3");
    await cluster.startMembers([successor]);
    const names = [leader.name, other.name, "m4"].sort();
    await eventually("the dead voter is removed", async () =>
      assert.deepEqual(Object.keys(await idsIn(client)).sort(), names),
    );

    follower.start();
    await follower.logs(/this member was removed, and --cluster-size other voters are running/);
    assert.match(await fetchText(follower, "/metrics"), /^keelson_member_waiting\{cause="surplus"\} 1$/m);
    const fourth = await createLike(cluster, follower, "m5");
    fourth.addFlags("--name=m5", "--cluster-size=3");
    await cluster.startMembers([fourth]);
    await fourth.logs(/more voters than --cluster-size 3/);
    assert.deepEqual(Object.keys(await idsIn(client)).sort(), [...names, "m5"]);
  });
});
