// A cluster of three member processes on this machine, for `keelson dev`.

export { ServerConfigError } from "../config/config-error.ts";
export { ignoreUserSignals } from "../process/user-signals.ts";
export { type ClusterPlan, describeIgnoredData, planCluster, portsFrom, urlAt } from "./cluster-plan.ts";
export { certificateFiles } from "./dev-certificates.ts";
export { DevCluster, type DevClusterListener, prepareCluster, type RunningMember } from "./dev-cluster.ts";
