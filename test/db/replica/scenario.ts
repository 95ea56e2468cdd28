// Shared steps for scenarios of small clusters.
import assert from "node:assert/strict";
import type { MemberCommandResult, ProposalOutcome } from "../../../src/db/replica/index.ts";
import { Cluster, type Host } from "./cluster.ts";

export const bytes = (text: string): Uint8Array => Buffer.from(text, "latin1");
export const put = (key: string, value: string, lease = 0n) =>
  ({ type: "put", request: { key: bytes(key), value: bytes(value), lease } }) as const;

export function started(options: Partial<ConstructorParameters<typeof Cluster>[0]> = {}): Cluster {
  const cluster = new Cluster({ seed: 1, voters: 3, ...options });
  cluster.start();
  cluster.awaitLeader();
  cluster.run(1000);
  return cluster;
}

export function followerOf(cluster: Cluster): Host {
  const { leader } = cluster;
  const follower = cluster.up.find((host) => host !== leader);
  assert.ok(follower !== undefined);
  return follower;
}

export function leaderOf(cluster: Cluster): Host {
  const { leader } = cluster;
  assert.ok(leader !== undefined);
  return leader;
}

export function resultOf(outcome: ProposalOutcome): MemberCommandResult {
  assert.equal(outcome.type, "applied");
  assert.ok(outcome.type === "applied");
  return outcome.result;
}

export function valueAt(host: Host, key: string): string | undefined {
  const found = host.replica.watchable.store.range({ key: bytes(key) });
  assert.ok("kvs" in found);
  const [kv] = found.kvs;
  return kv && Buffer.from(kv.value).toString();
}

export function requireSameStores(cluster: Cluster): void {
  cluster.converge();
  const hashes = cluster.up.map(({ replica }) => replica.watchable.store.hash());
  assert.equal(new Set(hashes).size, 1, "all members have the same store hash");
}
