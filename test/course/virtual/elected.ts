// Helpers that run a test cluster of course replicas until it has elected a leader.
import assert from "node:assert/strict";
import { Cluster } from "./cluster.ts";

/** One minute of virtual time, in ms. */
export const minute = 60_000;

/**
 * Returns a cluster whose leader has just confirmed its leadership, and therefore appends puts immediately. The seed
 * determines which replica is the leader.
 */
export function elected(options: ConstructorParameters<typeof Cluster>[0] = {}): {
  readonly cluster: Cluster;
  readonly leader: string;
  readonly followers: readonly string[];
} {
  const cluster = new Cluster(options);
  cluster.run(5_000);
  const leader = cluster.leader();
  assert.notEqual(leader, "");
  cluster.get(leader, { key: "K", MID: "proof" });
  cluster.run(10);
  assert.deepEqual(cluster.answersTo("proof"), ["ok "]);
  return { cluster, leader, followers: cluster.ids.filter((id) => id !== leader) };
}

/** Advances time until a replica other than `old` leads, and returns it. */
export function successor(cluster: Cluster, old: string): string {
  cluster.runUntil(() => !["", old].includes(cluster.leader()));
  return cluster.leader();
}
