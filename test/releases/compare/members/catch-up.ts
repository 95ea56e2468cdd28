// The operations in which the third member needs a snapshot while clients keep writing. They leave the members with a
// small log.
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { peakResidentBytes } from "../../../../bench/peer/usage.ts";
import type { Client } from "../../../../src/client/index.ts";
import { throttle } from "../../../support/cluster/throttle.ts";
import { eventually } from "../../../support/eventually.ts";
import { MIB } from "../../../support/private-volume.ts";
import { check } from "../outcome.ts";
import { type Deployment, numberedKeys, TIMEOUT_MS } from "./deployment.ts";
import type { Context, Operation } from "./operation.ts";

const SMALL_LOG = "--max-log-bytes=2000000";
const VALUE = "m".repeat(8000);
/** At this rate, a snapshot outlasts the writes of any operation. */
const TRICKLE_BYTES_PER_SECOND = 50_000;
const CATCH_UP_TIMEOUT_MS = 3 * TIMEOUT_MS;

export const CATCH_UP_OPERATIONS: Readonly<Record<string, Operation>> = {
  "snapshot-under-writes": {
    only: "production",
    conditions: ["normal", "slow-link"],
    async run({ deployment, start }) {
      const follower = deployment.cluster.member(2);
      await using client = await leaveBehind(deployment, 3000);
      await using reader = deployment.connect({ endpoints: follower.clientUrl });
      await start();
      const logLength = follower.log.length;
      const snapshots = () => follower.log.slice(logLength).split("installed a snapshot").length - 1;
      deployment.setConnected(2, true);
      // These writes use at most 1.6 MB/s, which is less than half of a slow link.
      for (let hasCaughtUp = false; !hasCaughtUp && snapshots() <= 1; ) {
        const revision = await deployment.putAll(client, numberedKeys("meanwhile/", 100), VALUE);
        await delay(500);
        hasCaughtUp = (await reader.get("meanwhile/0", { serializable: true })).header.revision >= revision;
      }
      check(snapshots() === 1, "wrong result", snapshots() === 0 ? "no snapshot was sent" : "several snapshots");
    },
  },
  // A leader can send either the backlog or another snapshot. In the first case they are similar in size.
  "large-backlog": {
    only: "production",
    conditions: ["normal"],
    run: (context) => catchUpWithBacklog(context, { bytesPerSecond: Number.POSITIVE_INFINITY }),
  },
  "deleted-backlog": {
    only: "production",
    conditions: ["normal"],
    run: (context) => catchUpWithBacklog(context, { bytesPerSecond: 3 * MIB, deletesAll: true }),
  },
  "restart-after-snapshot": {
    only: "production",
    conditions: ["normal"],
    async run({ deployment, start, recordCost }) {
      const follower = deployment.cluster.member(2);
      await using client = await leaveBehind(deployment);
      deployment.setConnected(2, true);
      await catchUp(deployment, client);
      await follower.kill();
      await start();
      follower.start();
      await follower.ready();
      recordCost("MiB of memory", peakResidentBytes(follower.pid ?? assert.fail()) / MIB);
    },
  },
};

/** Disconnects the third member, and writes more than the log holds. Returns a client of the other two members. */
async function leaveBehind(deployment: Deployment, missedKeys = 1000): Promise<Client> {
  const { cluster } = deployment;
  if (!cluster.member(0).flags.includes(SMALL_LOG)) {
    for (const member of cluster.members) member.addFlags(SMALL_LOG);
    await deployment.restartMembers();
  }
  deployment.setConnected(2, false);
  await Promise.all(cluster.members.slice(0, 2).map((member) => member.ready()));
  const client = deployment.connect({ endpoints: cluster.clientUrls.slice(0, 2) });
  await deployment.putAll(client, numberedKeys("missed/", missedKeys), VALUE);
  await delay(5000); // the leader stops retaining entries for a follower after two election timeouts
  return client;
}

/** Writes 40 MB during a snapshot transfer, and then times the catch-up over a link of the given speed. */
async function catchUpWithBacklog(
  { deployment, client: anyMember, start, afterwards }: Context,
  { bytesPerSecond, deletesAll = false }: { readonly bytesPerSecond: number; readonly deletesAll?: boolean },
): Promise<void> {
  const follower = deployment.cluster.member(2);
  await deployment.deleteAll(anyMember);
  await using client = await leaveBehind(deployment);
  const link = throttle(deployment.cluster.links ?? assert.fail(), 2, TRICKLE_BYTES_PER_SECOND);
  afterwards(() => Object.assign(link, { bytesPerSecond: Number.POSITIVE_INFINITY }));
  const logLength = follower.log.length;
  deployment.setConnected(2, true);
  await eventually("the transfer begins", () => follower.log.includes("started receiving a snapshot", logLength));
  await deployment.putAll(client, numberedKeys("backlog/", 5000), VALUE);
  if (deletesAll) await deployment.deleteAll(client);
  await start();
  link.bytesPerSecond = bytesPerSecond;
  await catchUp(deployment, client);
}

/** Makes small writes until the third member has everything that was written before. */
async function catchUp(deployment: Deployment, client: Client): Promise<void> {
  await using reader = deployment.connect({ endpoints: deployment.cluster.member(2).clientUrl });
  const { revision } = (await client.put("meanwhile", "")).header;
  const hasCaughtUp = async () => {
    await client.put("meanwhile", "");
    return (await reader.get("meanwhile", { serializable: true })).header.revision >= revision;
  };
  await eventually("the follower catches up", hasCaughtUp, { timeoutMs: CATCH_UP_TIMEOUT_MS, intervalMs: 100 });
}
