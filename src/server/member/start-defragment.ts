// Defragments the store once after a start, if that frees enough space: --bootstrap-defrag-threshold-megabytes.
import type { Member } from "../../db/api/index.ts";

export interface StartDefragmentOptions {
  /** Unused bytes in the store's files from which on it is defragmented; 0: never. */
  readonly bytesMin: number;
  readonly log: Readonly<Record<"info" | "warn", (fields: object, message: string) => void>>;
}

/** The member serves clients meanwhile. */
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
