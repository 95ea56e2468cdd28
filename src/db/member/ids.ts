// The ids of members and clusters, computed as etcd computes them, so that the same flags give the same ids.
import { createHash } from "node:crypto";

/**
 * Derives a member id from the first 8 bytes of a SHA-1 hash over the sorted peer URLs and the cluster token. For a
 * member that is added to a running cluster, the hash also covers the Unix time of the addition.
 */
export function deriveMemberId(peerUrls: readonly string[], token: string, addedAtSeconds?: number): bigint {
  return sha1Prefix(peerUrls.toSorted().join("") + token + (addedAtSeconds ?? ""));
}

/**
 * Derives a cluster id from the first 8 bytes of a SHA-1 hash over the sorted ids of the initial members.
 *
 * For a restored cluster, `backup` is the backup's hash in hexadecimal. It is hashed too, so that members restored from
 * different backups cannot form one cluster.
 */
export function deriveClusterId(memberIds: readonly bigint[], backup = ""): bigint {
  const bytes = Buffer.alloc(memberIds.length * 8);
  const sorted = memberIds.toSorted((a, b) => (a < b ? -1 : 1));
  for (const [at, id] of sorted.entries()) bytes.writeBigUInt64BE(id, at * 8);
  return sha1Prefix(Buffer.concat([bytes, Buffer.from(backup, "hex")]));
}

/** Formats an id as etcd does: lower-case hexadecimal without leading zeros. Raft node ids have the same format. */
export function idText(id: bigint): string {
  return id.toString(16);
}

function sha1Prefix(content: string | Buffer): bigint {
  return createHash("sha1").update(content).digest().readBigUInt64BE(0);
}
