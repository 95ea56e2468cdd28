// The kinds of repair that a member makes without an operator. Each is a label of keelson_repairs_total.

/** Listed, so that each series exists from the start: Prometheus sees no increase in a series' first sample. */
export const REPAIR_KINDS = [
  // A self-signed certificate was damaged or about to expire, and was created again.
  "certificate",
  // This member led while its disk hung or was much slower than the others, and gave up leadership.
  "leader-disk",
  // This member only served reads because its disk was full, and started normally when there was room.
  "disk-freed",
  // This member compacted the oldest history, because the quota or the memory was filling up.
  "compaction",
  // This member returned the unused part of its store's file to the file system.
  "defragmentation",
  // This member disarmed a NOSPACE alarm whose cause was gone.
  "space-alarm",
] as const;

export type RepairKind = (typeof REPAIR_KINDS)[number];
