// Notices that a cluster was restored from a backup while somebody watched it.
//
// The problem: a watch has seen revision 25, and the backup ends at 5. The new cluster's revisions 6 to 25 are other changes, but a watch that goes
// on at 26 never hears of them.
// The idea: a restored cluster has another id. With etcd it may have the same one; then its revision is below what the watch has seen. A member that
// lags is there, too, so the revision of a linearizable read decides.
import { KV, type ResponseHeader } from "../../protocol/etcd/proto/index.ts";
import type { Connection } from "../connection/connection.ts";
import { RestoredError } from "../errors.ts";

/**
 * In a header that no member wrote. etcd's gRPC proxy makes one up when it adds a watcher to a watch that it shares; its revision is the one that the
 * watcher asked for, which may not exist yet.
 */
const NO_CLUSTER = 0n;

export class WatchedHistory {
  #clusterId: bigint | undefined;
  /** The newest revision that a member has named. */
  #seen = 0n;

  /** Notes the header of a message of the watch. */
  note({ clusterId, revision }: ResponseHeader): void {
    if (clusterId === NO_CLUSTER) return;
    this.#clusterId ??= clusterId;
    if (revision > this.#seen) this.#seen = revision;
  }

  /** A member has begun to watch `key` where another one stopped. Throws RestoredError if its revisions are not those that were seen. */
  async requireSame(connection: Connection, key: Uint8Array, { clusterId, revision }: ResponseHeader): Promise<void> {
    if (clusterId === NO_CLUSTER) return;
    const seen = this.#seen;
    if (this.#clusterId !== undefined && clusterId !== this.#clusterId) throw new RestoredError({ revision, seen });
    if (revision >= seen) return;
    const { header } = await connection.unary(KV.method.range, { key, countOnly: true }, { kind: "read" });
    if (header !== undefined && header.revision < seen) throw new RestoredError({ revision: header.revision, seen });
  }
}
