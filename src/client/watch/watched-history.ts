// Detection of a cluster that was restored from a backup during a watch.
//
// Problem: a watch has seen revision 25, and the backup ends at 5. The restored cluster's revisions 6 to 25 are
// different changes, which a watch that resumes at 26 never receives.
//
// Idea: a restored cluster normally has a new cluster id. A restored etcd cluster may keep its id, but then its
// revision is lower than the revision that the watch has seen. A lagging member also reports a lower revision, so a
// linearizable read distinguishes the two cases.
import { KV, type ResponseHeader } from "../../protocol/etcd/proto/index.ts";
import type { ClusterConnection } from "../connection/cluster-connection.ts";
import { RestoredError } from "../errors.ts";

/**
 * The cluster id in the synthetic header that etcd's gRPC proxy sends when it adds a watcher to a shared watch. Such
 * headers are ignored, because they carry the watcher's requested revision, which may not exist yet.
 */
const NO_CLUSTER = 0n;

export class WatchedHistory {
  #clusterId: bigint | undefined;
  /** The highest revision in any response header so far. */
  #seen = 0n;

  /** Records the cluster id and revision of a watch response. */
  note({ clusterId, revision }: ResponseHeader): void {
    if (clusterId === NO_CLUSTER) return;
    this.#clusterId ??= clusterId;
    if (revision > this.#seen) this.#seen = revision;
  }

  /**
   * Checks the first response header after a watch of `key` has resumed. Throws RestoredError if the cluster has been
   * restored since the earlier responses.
   */
  async requireSame(
    connection: ClusterConnection,
    key: Uint8Array,
    { clusterId, revision }: ResponseHeader,
  ): Promise<void> {
    if (clusterId === NO_CLUSTER) return;
    const seen = this.#seen;
    if (this.#clusterId !== undefined && clusterId !== this.#clusterId) throw new RestoredError({ revision, seen });
    if (revision >= seen) return;
    const call = { kind: "read", skipsQueue: true } as const; // a burst of calls must not delay a watch
    const { header } = await connection.unary(KV.method.range, { key, countOnly: true }, call);
    if (header !== undefined && header.revision < seen) throw new RestoredError({ revision: header.revision, seen });
  }
}
