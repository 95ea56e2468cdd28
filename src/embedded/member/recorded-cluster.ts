// Checks the `cluster` option against the membership recorded in the data directory. The option takes effect only at
// the first start, so the two can differ later.
import type { RecordedCluster, ServerConfig } from "../../server/index.ts";

type Settings = Pick<
  ServerConfig,
  "dataDir" | "name" | "isAlone" | "initialCluster" | "initialClusterState" | "forceNewCluster"
>;

/**
 * Returns an `error` if the member must not start with these options. Other differences yield only a `warning`, because
 * they are normal while members are being added or removed.
 */
export function compareCluster(
  { dataDir, name, isAlone, initialCluster, initialClusterState, forceNewCluster }: Settings,
  { ownUrls, otherUrls, beganAndIsAlone }: RecordedCluster,
): { readonly error?: string; readonly warning?: string } {
  if (forceNewCluster) return {};
  const recorded = [...ownUrls, ...otherUrls].sort().join(", ");
  if (isAlone) {
    if (otherUrls.length === 0) return {};
    // Opened without `cluster`, a member of a larger cluster would wait for a leader forever.
    return { error: `${dataDir} holds a member of the cluster ${recorded}; open it with its \`name\` and \`cluster\`` };
  }
  // The directory holds a single-member cluster, but the option now lists several members.
  if (beganAndIsAlone && initialCluster.length > 1) {
    if (initialClusterState === "auto") return {}; // the other members join automatically
    // Otherwise each application instance would lead a separate cluster, and all could hold the same lock at once.
    return {
      error:
        `${dataDir} holds a single-member cluster; to add members, ` +
        "give all members a `secret`, and the others an empty `dir`",
    };
  }
  const namesOtherMember = initialCluster.some(
    (member) => member.name === name && member.peerUrls.some((url) => otherUrls.includes(url)),
  );
  if (namesOtherMember)
    return {
      error: `${dataDir} holds the member at ${ownUrls.join(", ")}, not "${name}"; correct \`name\` or \`dir\``,
    };
  const given = initialCluster.flatMap(({ peerUrls }) => peerUrls);
  if (given.sort().join(", ") === recorded) return {};
  return { warning: `\`cluster\` applies only at the first start; ${dataDir} records the members ${recorded}` };
}
