// Implements --bootstrap-defrag-threshold-megabytes.
import type { Member } from "../../api/index.ts";
import type { EventLog } from "../ports.ts";

interface StartDefragmentOptions {
  /** The store is defragmented if its files have at least this many unused bytes. 0 disables this. */
  readonly bytesMin: number;
  readonly log: Pick<EventLog, "info" | "warn">;
}

/** Defragments the store once at startup if that frees enough space. The member serves clients in the meantime. */
export async function defragmentAfterStart(
  member: Pick<Member, "status" | "maintenance">,
  { bytesMin, log }: StartDefragmentOptions,
): Promise<void> {
  if (bytesMin === 0) return;
  const { dbSize, dbSizeInUse } = member.status();
  const unusedBytes = dbSize - dbSizeInUse;
  if (unusedBytes < bytesMin) return log.info({ unusedBytes, bytesMin }, "Skipping defragmentation");
  try {
    await member.maintenance.defragment();
    log.info({ bytesBefore: dbSize, bytes: member.status().dbSize }, "defragmented the store");
  } catch (error) {
    log.warn({ error: String(error) }, "cannot defragment the store");
  }
}
