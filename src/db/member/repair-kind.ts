// The kinds of repair that a member makes without an operator. Each is a label of keelson_repairs_total.

/** Listed, so that each series exists from the start: Prometheus sees no increase in a series' first sample. */
export const REPAIR_KINDS = [
  // A self-signed certificate was damaged or about to expire, and was created again.
  "certificate",
  // This member led while its disk hung or was much slower than the others, and gave up leadership.
  "leader-disk",
  // This member only served reads because its disk was full, and started normally when there was room.
  "disk-freed",
  // This member compacted the oldest history, because the quota, the memory or the disk was filling up.
  "compaction",
  // This member returned the unused part of its store's file to the file system.
  "defragmentation",
  // This member disarmed a NOSPACE alarm whose cause was gone.
  "space-alarm",
  // This member's data was damaged, rolled back, corrupt or moved. It was set aside, and the member joined under a new id.
  "member-replaced",
  // All voters had moved to new peer URLs, and this one continued with them.
  "addresses",
  // As the leader, this member ended the CORRUPT alarm of a member that had left or forked.
  "corrupt-alarm",
  // As the leader, this member removed a dead voter beyond --cluster-size.
  "dead-voter",
] as const;

export type RepairKind = (typeof REPAIR_KINDS)[number];
