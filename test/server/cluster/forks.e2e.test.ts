// Restores all volumes from snapshots of different ages, so that one member's log diverges. The tests then run the
// recovery commands that this member logs.
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { createAuto, fetchText, read, wipe, write } from "../../support/cluster/auto-cluster.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { fork } from "../../support/cluster/fork.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { eventually } from "../../support/eventually.ts";
import { runKeelson } from "../../support/run-program.ts";

const flags = ["--election-timeout=500"];

/** Runs the quoted command from the member's log that starts with `beginning`. */
async function runPrinted(member: MemberProcess, beginning: string, cwd: string, ...more: string[]): Promise<string> {
  const [, command = ""] = new RegExp(`"keelson (${beginning}[^"\\\\]*)`).exec(member.log) ?? assert.fail(member.log);
  const words = command.split(" ").map((word) => (word === "forked.db" ? path.join(cwd, word) : word));
  return await eventually(command, async () => {
    const { status, stdout, stderr } = await runKeelson([...words, ...more]);
    assert.equal(status, 0, stderr);
    return stdout;
  });
}

async function assertStandsAside(member: MemberProcess): Promise<void> {
  await eventually("the member waits", async () =>
    assert.match(await fetchText(member, "/metrics"), /^keelson_member_waiting\{cause="forked"\} 1$/m),
  );
  assert.equal(await fetchText(member, "/livez"), "ok\n");
  assert.match(await fetchText(member, "/readyz"), /its log has diverged/);
  const range = { method: "POST", body: JSON.stringify({ key: btoa("owner"), serializable: true }) };
  assert.equal((await fetch(`${member.clientUrl}/v3/kv/range`, range)).status, 503);
}

describe("a member whose log has diverged", { concurrency: 2 }, () => {
  test("with auto, a diverged member waits through an alarm and a restart, and rejoins after member remove", async () => {
    await using cluster = await createAuto({ flags });
    const { a, c } = await fork(cluster);
    await assertStandsAside(c);
    const [, id] = /member remove (\w+)/.exec(c.log) ?? [];
    const alarm = JSON.stringify({ action: "ACTIVATE", alarm: "CORRUPT", memberID: `${BigInt(`0x${id}`)}` });
    await eventually(
      "the alarm is raised",
      async () => (await fetch(`${a.clientUrl}/v3/maintenance/alarm`, { method: "POST", body: alarm })).ok,
    );
    await write(a, "after the alarm");

    await c.stop();
    assert.match(await runPrinted(c, "snapshot save", cluster.directory), /revision 4\d/);
    c.addFlags("--max-moved-aside=0");
    c.start();
    await assertStandsAside(c);
    await runPrinted(c, "member remove", cluster.directory, `--endpoints=${a.clientUrl}`);
    await c.ready();
    assert.equal(await read(c, "owner"), "after the restore");
    assert.deepEqual(readdirSync(c.dataDir).sort(), ["member", `member.forked-${id}`, "moved-aside"]);
  });

  test("without auto, a diverged member waits, and a restore or --force-new-cluster keeps its data", async () => {
    await using cluster = await Cluster.create({ product: "keelson", size: 3, flags });
    const { a, b, c } = await fork(cluster);
    await assertStandsAside(c);
    await Promise.all([wipe(a), wipe(b), c.stop()]);
    // The printed commands must not reuse revisions that clients have seen on the other members.
    await runPrinted(c, "snapshot save", cluster.directory);
    const dataDir = `--data-dir=${path.join(cluster.directory, "restored")}`;
    assert.match(await runPrinted(c, "snapshot restore", cluster.directory, dataDir), /revision 100000004\d/);

    c.addFlags("--force-new-cluster");
    await cluster.startMembers([c]);
    assert.equal(await read(c, "owner"), "before the restore");
    assert.match(c.log, /--force-new-cluster overrides a safety flag/);
  });
});
