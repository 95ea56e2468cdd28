// The settings of a simulated server.
import { ClusterSecret } from "../../../db/adapters/peers/index.ts";
import type { MemberConfig } from "../../../db/member/index.ts";
import { dataLayout, type StartConfig } from "../../../server/start/index.ts";
import { PEER_PORT, peerUrlOf } from "../peers/peer-network.ts";

export type VirtualConfig = MemberConfig & StartConfig;

/** The member names of --initial-cluster, and the value of --initial-cluster-state. */
export interface InitialCluster {
  readonly names: readonly string[];
  readonly state: StartConfig["initialClusterState"];
}

export const CLIENT_PORT = 2379;

/** This path cannot exist, so a write that accidentally bypasses the virtual file system fails harmlessly. */
const DIRECTORIES = { dataDir: "/dev/null/data", walDir: undefined };
export const DATA_LAYOUT = dataLayout(DIRECTORIES);

const MIB = 1024 * 1024;

/** The defaults of `keelson serve`, with fixed amounts of memory. */
export const SERVE_DEFAULTS: Omit<MemberConfig, "name" | "advertiseClientUrls"> = {
  initialClusterToken: "etcd-cluster",
  heartbeatIntervalMs: 100,
  electionTimeoutMs: 1000,
  snapshotCount: 10_000,
  strictReconfigCheck: true,
  learnersMax: 1,
  quotaBytes: 2048 * MIB,
  requestBytesMax: 1.5 * MIB,
  autoCompaction: { mode: "off" },
  compactionUnderPressure: "off",
  corruptCheckMs: 0,
  startDefragmentBytesMin: 0,
  warningApplyMs: 100,
  memory: { storeBytes: 2048 * MIB, writeBytes: 128 * MIB },
};

export function virtualConfig(
  name: string,
  { names, state }: InitialCluster,
  overrides?: Partial<MemberConfig>,
): VirtualConfig {
  const url = peerUrlOf(name);
  return {
    ...SERVE_DEFAULTS,
    ...DIRECTORIES,
    name,
    advertiseClientUrls: [`http://${name}:${CLIENT_PORT}`],
    listenPeerUrls: [{ url, host: name, port: PEER_PORT }],
    initialAdvertisePeerUrls: [url],
    initialCluster: names.map((member) => ({ name: member, peerUrls: [peerUrlOf(member)] })),
    initialClusterState: state,
    endsSpaceAlarm: state === "auto",
    forceNewCluster: false,
    ...overrides,
  };
}

/** The shared secret for simulated clusters that authenticate their peers. */
export const PEER_SECRET = new ClusterSecret(["the secret of a simulated cluster"], { isRequired: true });
