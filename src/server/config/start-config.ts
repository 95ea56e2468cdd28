// The subset of the configuration that the startup code needs.
import type { MemberConfig } from "../../db/member/index.ts";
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
  | "startDespiteSuccessor"
  | "asksIfNew"
> &
  Pick<MemberConfig, "replicaLimits">;
