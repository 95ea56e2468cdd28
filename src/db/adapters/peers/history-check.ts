// Keeps members with different history IDs (db/replica/cluster/history.ts) from exchanging messages.
//
// The ID is the last field of the response to a hello, and the caller closes the connection if its own differs. It is
// also the last field of every ping, because a connection may be older than either member's ID.
//
// Neither member is marked as diverged, so a stale process cannot disable a healthy one, and both reconnect as soon as
// the original disks are back.
import type { ByteReader, ByteWriter } from "../../../base/index.ts";

export const OTHER_HISTORY =
  "the peer has the same cluster ID, but another history: one side has lost its data, and was bootstrapped or restored again with the same flags";

export function writeHistoryId(writer: ByteWriter, id: bigint | undefined): void {
  if (id !== undefined) writer.int64(id);
}

export function readHistoryId(reader: ByteReader): bigint | undefined {
  return reader.remainingBytes > 0 ? reader.uint64AsBigInt() : undefined;
}
