// A comparison of the option `cluster` with the members that the data directory records. The option counts only at the
// first start.
import type { RecordedCluster, ServerConfig } from "../../server/index.ts";

type Settings = Pick<
  ServerConfig,
  "dataDir" | "name" | "isAlone" | "initialCluster" | "initialClusterState" | "forceNewCluster"
>;

/**
 * An `error` keeps the member from starting. A mere difference is a `warning`: it is normal while members are added or
 * removed.
 */
export function compareCluster(
  { dataDir, name, isAlone, initialCluster, initialClusterState, forceNewCluster }: Settings,
  { ownUrls, otherUrls, beganAndIsAlone }: RecordedCluster,
): { readonly error?: string; readonly warning?: string } {
  if (forceNewCluster) return {};
  const recorded = [...ownUrls, ...otherUrls].sort().join(", ");
  // It would wait for a leader forever.
  if (isAlone)
    return otherUrls.length === 0
      ? {}
      : { error: `${dataDir} holds a member of the cluster ${recorded}; open it with its \`name\` and \`cluster\`` };
  if (beganAndIsAlone && initialCluster.length > 1) {
    if (initialClusterState === "auto") return {}; // it grows
    // Each copy of the program would lead a cluster of its own, and each would get every lock.
    return {
      error: `${dataDir} holds a member that is alone; to grow it into the cluster, give all members a \`secret\`, and the others an empty \`dir\``,
    };
  }
  if (initialCluster.some((member) => member.name === name && member.peerUrls.some((url) => otherUrls.includes(url))))
    return {
      error: `${dataDir} holds the member at ${ownUrls.join(", ")}, not "${name}"; correct \`name\` or \`dir\``,
    };
  const given = initialCluster.flatMap(({ peerUrls }) => peerUrls);
  if (given.sort().join(", ") === recorded) return {};
  return { warning: `\`cluster\` counts only at the first start; ${dataDir} records the members ${recorded}` };
}
