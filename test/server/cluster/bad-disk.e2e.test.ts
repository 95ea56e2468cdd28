// A leader whose disk hangs or is slow. strace delays its writes and syncs.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { delayDisk, HANG_MS } from "../../support/cluster/delay-disk.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { eventually } from "../../support/eventually.ts";
import { skipWithout } from "../../support/system-programs.ts";

async function get({ clientUrl }: MemberProcess, path: string): Promise<string> {
  return (await fetch(clientUrl + path)).text();
}

describe("a leader with a bad disk", { skip: skipWithout("strace") }, () => {
  let cluster: Cluster;
  before(async () => {
    cluster = await Cluster.start({ product: "keelson", size: 3 });
  });
  after(() => cluster.stop());

  /**
   * Waits until all members are ready. Returns the leader, a client that connects to it first, and a client that uses
   * only a follower.
   */
  async function scene() {
    for (const member of cluster.members) await member.ready();
    const at = await cluster.leader();
    const [leader, follower] = [cluster.member(at), cluster.member((at + 1) % 3)];
    const roaming = new Client({ endpoints: [leader.clientUrl, follower.clientUrl] });
    const { leader: leaderId } = await roaming.maintenance.status();
    const steady = new Client({ endpoints: [follower.clientUrl] });
    const close = async (): Promise<void> => void (await Promise.all([roaming.close(), steady.close()]));
    return { leader, leaderId, roaming, steady, [Symbol.asyncDispose]: close };
  }

  test("a leader with a slow disk transfers leadership, fails /readyz, and its clients fail over", async () => {
    await using parts = await scene();
    const { leader, leaderId, roaming } = parts;
    await using only = new Client({ endpoints: [leader.clientUrl] });
    await using _slow = await delayDisk(leader, 300);
    await eventually("the client has left", async () => (await roaming.put("k", "v")).header.memberId !== leaderId);
    await eventually("the leader has resigned", async () => {
      await only.put("k", "a client without another member is still served");
      return leader.log.includes("gave up leadership");
    });
    assert.match(await get(leader, "/readyz"), /linearizable_read failed: the (WAL|store's) disk/);
    assert.match(await get(leader, "/metrics"), /^keelson_repairs_total\{kind="leader-disk"\} 1$/m);
    assert.equal(await get(leader, "/livez"), "ok\n");
  });

  // After fast appends, the write that hangs may block the event loop itself. Both cases must cause a leader change.
  for (const isPooled of [true, false])
    test(`a new leader is elected if a disk write hangs ${isPooled ? "in the thread pool" : "after fast appends"}`, async () => {
      await using parts = await scene();
      const { leader, leaderId, roaming, steady } = parts;
      await using watch = roaming.watch("session");
      await watch.ready();
      await using lock = await steady.lock("job", { ttlSeconds: 10 });
      for (let puts = 0; puts < 20; puts++) await steady.put("k", "v");
      if (isPooled) {
        await using _slow = await delayDisk(leader, 100);
        await using only = new Client({ endpoints: [leader.clientUrl] });
        await only.put("k", "v");
      }
      await using _hang = await delayDisk(leader, HANG_MS);
      await eventually("a put succeeds", () => steady.put("session", "v", { ttlSeconds: 2 }).catch(() => false));
      for await (const { events } of watch) if (events.some(({ type }) => type === "delete")) break;
      assert.notEqual((await steady.maintenance.status()).leader, leaderId);
      assert.equal(lock.lost.aborted, false);
      if (isPooled) assert.match(await get(leader, "/health"), /the WAL disk is not responding/);
    });
});
