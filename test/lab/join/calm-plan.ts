// A plan of the system `join` without faults, to which a test adds its own.
import type { JoinPlan } from "../../../src/lab/join/plan.ts";

export const THREE_CALM_HOSTS: JoinPlan = {
  isAuto: true,
  sizes: [{ atMs: 0, hosts: 3, initialPeers: 3 }],
  startSpreadMs: 20,
  faultsMs: 12_000,
  faults: [],
  incidents: [],
  clusterSize: undefined,
  aimedSteps: [],
  requestFaultChances: { join: 0, other: 0 },
  fileCrashChance: 0,
  hasConnectionFaults: false,
  lookupMsMax: 20,
  mayLoseQuorum: false,
  hasShortLogs: false,
  hasStallingDisks: false,
};
