// The conditions of the client table: the state of the cluster, and the other calls that the client makes.
//
// Both begin LEAD_MS before the operations start. Every client is connected to the leader at that time.
import type { Client } from "../../../../src/client/index.ts";
import type { CompleteSimulation } from "../../../../src/testing/index.ts";

export const LEAD_MS = 3000;
/** Longer than the default request timeout. */
const OUTAGE_MS = 12_000;

/** Resolves when the cluster's faults have ended. */
export type ClusterState = (sim: CompleteSimulation, leader: string) => Promise<void>;

export const CLUSTER_STATES: Readonly<Record<string, ClusterState>> = {
  healthy: async () => undefined,
  // Each message and each sync takes 400 ms. That is too short for an election, or for the client to fail over.
  slow: async (sim) => {
    for (let elapsedMs = 0; elapsedMs < LEAD_MS + OUTAGE_MS; elapsedMs += 400) {
      for (const target of sim.members) sim.inflict({ kind: "pause", target, ms: 399.9 });
      await sim.sleep(400);
    }
  },
  "leader-crash": failover("crash"),
  "leader-hang": failover("pause"),
  "no-quorum": async (sim, leader) => {
    for (const target of sim.members)
      if (target !== leader) sim.inflict({ kind: "crash", target, ms: LEAD_MS + OUTAGE_MS });
    await sim.sleep(LEAD_MS + OUTAGE_MS);
  },
};

function failover(kind: "crash" | "pause"): ClusterState {
  return async (sim, leader) => {
    await sim.sleep(LEAD_MS - 1);
    sim.inflict({ kind, target: leader, ms: OUTAGE_MS });
    await sim.sleep(OUTAGE_MS);
  };
}

/** `startPuts` starts that many puts on the operations' client, and does not wait for them. */
export type Load = (sim: CompleteSimulation, client: Client, startPuts: (count: number) => void) => Promise<void>;

/** Without a load, each operation has its own client, so that the operations do not keep each other's client busy. */
export const LOADS: Readonly<Record<string, Load | undefined>> = {
  idle: undefined,
  burst: async (sim, client, startPuts) => {
    // The client treats an idle connection differently, and the row above covers that.
    await sim.sleep(LEAD_MS - 500);
    client.maintenance.status().catch(() => undefined);
    await sim.sleep(499);
    startPuts(1500);
  },
  steady: async (sim, _client, startPuts) => {
    for (let elapsedMs = 0; elapsedMs < LEAD_MS + 500; elapsedMs += 50) {
      startPuts(70);
      await sim.sleep(50);
    }
  },
};
