// A member that joins over a slow link, while the writes overflow the leader's log in memory.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import type { TestContext } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { throttle } from "../../support/cluster/throttle.ts";
import { eventually } from "../../support/eventually.ts";
import { MIB } from "../../support/private-volume.ts";

const VALUE_BYTES = MIB / 16;
const WRITERS = 8;
/** At this rate, the snapshot outlasts the writes of any test. */
const TRICKLE_BYTES_PER_SECOND = 50_000;
const STORE_MIB = 32;
/** The timeouts allow for a busy machine. */
const FLAGS = [`--max-log-bytes=${4 * MIB}`, "--election-timeout=5000", "--max-learners=2"];
export const TIMEOUT_MS = 600_000;

interface Options {
  /** Runs before any member starts. */
  prepare?(members: { leader: MemberProcess; follower: MemberProcess }, resources: AsyncDisposableStack): unknown;
  /**
   * The checkout of a release that creates the cluster before the leader is upgraded. A second learner, which never
   * starts, keeps the cluster version from rising.
   */
  readonly createdBy?: string;
}

/** Starts a single member with some data, and a learner whose snapshot transfer has just begun on a very slow link. */
export async function duringTransfer(t: TestContext, { prepare, createdBy }: Options = {}) {
  const resources = new AsyncDisposableStack();
  const size = createdBy === undefined ? 2 : 3;
  const cluster = await Cluster.create({ product: "keelson", size, proxied: true, flags: FLAGS });
  const [leader, follower] = [cluster.member(0), cluster.member(1)];
  const connect = ({ clientUrl }: MemberProcess) =>
    new Client({ endpoints: [clientUrl], requestTimeoutMs: TIMEOUT_MS, dialKeepAliveTimeoutMs: TIMEOUT_MS });
  const [client, reader] = [connect(leader), connect(follower)];
  t.after(async () => {
    await Promise.all([client.close(), reader.close(), cluster.stop()]);
    await resources.disposeAsync();
  });
  await prepare?.({ leader, follower }, resources);
  const link = throttle(cluster.links ?? assert.fail(), 1, TRICKLE_BYTES_PER_SECOND);
  let puts = 0;
  /** The revision of each key's last acknowledged put. */
  const acknowledged = new Map<string, number>();
  const write = async (mib: number): Promise<void> => {
    const end = puts + (mib * MIB) / VALUE_BYTES;
    const writer = async () => {
      while (puts < end) {
        const key = `key/${puts++ % 1000}`;
        acknowledged.set(key, (await client.put(key, randomBytes(VALUE_BYTES))).header.revision);
      }
    };
    await Promise.all(Array.from({ length: WRITERS }, writer));
  };
  /** Writes until the follower has everything that was written before, and checks both stores. */
  const catchUp = async (): Promise<void> => {
    const { revision } = (await client.put("last", "")).header;
    const hasCaughtUp = async () => {
      await client.put("meanwhile", randomBytes(VALUE_BYTES));
      return !follower.isRunning || (await reader.maintenance.status()).header.revision >= revision;
    };
    await eventually("the follower catches up", hasCaughtUp, { timeoutMs: TIMEOUT_MS, intervalMs: 100 });
    assert.ok(follower.isRunning, "the follower has survived");
    for (const from of [client, reader]) {
      const { kvs } = await from.get("key/", { prefix: true, keysOnly: true, serializable: true });
      assert.deepEqual(new Map(kvs.map(({ keyText, modRevision }) => [keyText, modRevision])), acknowledged);
    }
  };

  leader.addFlags(`--initial-cluster=${leader.name}=${leader.peerUrl}`);
  follower.addFlags("--initial-cluster-state=existing");
  if (createdBy !== undefined) {
    leader.checkout = createdBy;
    await cluster.startMembers([leader]);
    await client.cluster.add([cluster.member(2).peerUrl], { isLearner: true });
    await leader.stop();
    leader.checkout = undefined;
  }
  await cluster.startMembers([leader]);
  await write(STORE_MIB);
  await client.cluster.add([follower.peerUrl], { isLearner: true });
  follower.start();
  await follower.logs("started receiving a snapshot");
  const snapshots = () => follower.log.split("installed a snapshot from the leader").length - 1;
  return { leader, follower, link, write, catchUp, snapshots };
}
