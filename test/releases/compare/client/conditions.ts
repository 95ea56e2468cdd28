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
  "leader-crash": failover("crash", OUTAGE_MS),
  "leader-hang": failover("pause", OUTAGE_MS),
  "no-quorum": withoutQuorum(OUTAGE_MS),
  // The other faults end just before a default timeout, so every call must wait and then succeed. A client leaves a
  // silent member after 800 ms, stops dialing after 2 s, and gives up a request after 10 s.
  "brief-hang": failover("pause", 700),
  "brief-restart": async (sim) => {
    await sim.sleep(LEAD_MS - 1);
    for (const target of sim.members) sim.inflict({ kind: "crash", target, ms: 1300 });
    await sim.sleep(1300);
  },
  "brief-no-quorum": withoutQuorum(7000),
};

function failover(kind: "crash" | "pause", outageMs: number): ClusterState {
  return async (sim, leader) => {
    await sim.sleep(LEAD_MS - 1);
    sim.inflict({ kind, target: leader, ms: outageMs });
    await sim.sleep(outageMs);
  };
}

function withoutQuorum(outageMs: number): ClusterState {
  return async (sim, leader) => {
    for (const target of sim.members)
      if (target !== leader) sim.inflict({ kind: "crash", target, ms: LEAD_MS + outageMs });
    await sim.sleep(LEAD_MS + outageMs);
  };
}

export interface Load {
  /** The states with which the load is combined. In the others, its cells would only repeat those of another load. */
  readonly states: readonly string[];
  /** Makes calls on the operations' client. It passes each call to `measure`, and does not wait for them. */
  run(sim: CompleteSimulation, client: Client, measure: (call: Promise<unknown>) => void): Promise<void>;
}

/** The counter that the mixed loads increment. */
export const BUSY_COUNTER = "load/counter";

/** Without a load, each operation has its own client, so that the operations do not keep each other's client busy. */
export const LOADS: Readonly<Record<string, Load | undefined>> = {
  idle: undefined,
  burst: {
    states: ["healthy", "slow", "leader-crash", "leader-hang", "no-quorum", "brief-no-quorum"],
    async run(sim, client, measure) {
      // The client treats an idle connection differently, and the row above covers that.
      await sim.sleep(LEAD_MS - 500);
      client.maintenance.status().catch(() => undefined);
      await sim.sleep(499);
      for (let index = 0; index < 1500; index++) measure(client.put(`load/${index}`, ""));
    },
  },
  steady: {
    states: ["slow", "leader-hang"],
    async run(sim, client, measure) {
      for (let elapsedMs = 0; elapsedMs < LEAD_MS + 500; elapsedMs += 50) {
        for (let index = 0; index < 70; index++) measure(client.put(`load/${index}`, ""));
        await sim.sleep(50);
      }
    },
  },
  // Each job takes its own lock, increments a shared counter, and updates its own key.
  "mixed-burst": {
    states: ["healthy"],
    async run(sim, client, measure) {
      await sim.sleep(LEAD_MS - 100);
      for (let index = 0; index < 2500; index++) {
        const job = async () => {
          await client.increment(BUSY_COUNTER);
          await client.update(`load/${index}`, () => "");
        };
        measure(client.lock(`load/lock-${index}`, job));
      }
    },
  },
  // 600 increments per second, and 50 updates under locks.
  "mixed-steady": {
    states: ["healthy"],
    async run(sim, client, measure) {
      await sim.sleep(LEAD_MS - 500);
      for (let elapsedMs = 0; elapsedMs < 8000; elapsedMs += 20) {
        for (let index = 0; index < 12; index++) measure(client.increment(BUSY_COUNTER));
        measure(client.lock(`load/lock-${elapsedMs}`, () => client.update(`load/${elapsedMs}`, () => "")));
        await sim.sleep(20);
      }
    },
  },
};
