// Measures failover time: how long writes are unavailable after the leader is killed.
import { setTimeout as delay } from "node:timers/promises";
import type { Cluster } from "../../test/support/cluster/cluster.ts";
import { LeanClient } from "./lean-client.ts";
import { encodePut, keyOf, METHODS } from "./requests.ts";
import { answered } from "./throughput.ts";

const INTERVAL_MS = 5;
const WATCHED_MS_MAX = 30_000;
const LATE_MS = 100;
const REQUEST = encodePut(keyOf(900_000_002));

/** Kills the leader, and returns the longest gap between acknowledged puts on the other members, in seconds. */
export async function measureFailover(cluster: Cluster): Promise<number> {
  const leader = await cluster.leader();
  const others = cluster.members.filter((_, index) => index !== leader);
  const connections = await Promise.all(others.map(({ clientUrl }) => LeanClient.connect(clientUrl)));
  const acknowledgedAt: number[] = [];
  const acknowledged = (ok: boolean): void => {
    if (ok) acknowledgedAt.push(performance.now());
  };
  const ask = (): void => {
    for (const connection of connections) connection.call(METHODS.put, REQUEST, answered(acknowledged));
  };
  const timer = setInterval(ask, INTERVAL_MS);
  await delay(1000);
  cluster.member(leader).signal("SIGKILL");
  const killedAt = performance.now();
  // Acknowledgements from the dead leader may still arrive for a while. Only later ones come from the next leader.
  const isOver = (): boolean => (acknowledgedAt.at(-1) ?? 0) > killedAt + LATE_MS;
  while (!isOver() && performance.now() - killedAt < WATCHED_MS_MAX) await delay(INTERVAL_MS);
  clearInterval(timer);
  for (const connection of connections) connection.close();
  await cluster.member(leader).ended();
  cluster.member(leader).start();
  await cluster.member(leader).ready();
  if (!isOver()) throw new Error(`no write in ${WATCHED_MS_MAX / 1000} s after the leader was killed`);
  const around = acknowledgedAt.filter((at) => at > killedAt - LATE_MS);
  return Math.max(...around.map((at, index) => at - (around[index - 1] ?? at))) / 1000;
}
