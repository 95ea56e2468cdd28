// The settings that a member's start reads.
import type { ServerConfig } from "./server-config.ts";

export type StartConfig = Pick<
  ServerConfig,
  | "name"
  | "dataDir"
  | "walDir"
  | "movedAsideMax"
  | "growsFromOne"
  | "listenPeerUrls"
  | "initialAdvertisePeerUrls"
  | "initialCluster"
  | "initialClusterState"
  | "initialClusterToken"
  | "isTokenExplicit"
  | "forceNewCluster"
  | "forceDespiteLeader"
  | "compactionUnderPressure"
>;
