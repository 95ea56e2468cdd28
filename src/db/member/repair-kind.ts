// The kinds of automatic repair. Each is a label value of the metric keelson_repairs_total.

/**
 * All kinds, so that each time series can be initialized to zero at startup. Otherwise Prometheus would miss the first
 * repair, because it doesn't count the first sample of a series as an increase.
 */
export const REPAIR_KINDS = [
  // A self-signed certificate was corrupt or about to expire, and was regenerated.
  "certificate",
  // This member resigned as leader, because its disk hung or was much slower than those of the other members.
  "leader-disk",
  // This member was read-only because its disk was full, and resumed normal operation when space became free.
  "disk-freed",
  // This member compacted the oldest history, because the quota, the memory or the disk was filling up.
  "compaction",
  // This member returned the unused part of its store's file to the file system.
  "defragmentation",
  // This member disarmed a NOSPACE alarm whose cause was gone.
  "space-alarm",
  // This member's data was unreadable, rolled back, corrupt, or moved to another address. The data was quarantined, and
  // the member rejoined under a new id.
  "member-replaced",
  // All voters had moved to new peer URLs, and this member adopted the new URLs.
  "addresses",
  // As the leader, this member disarmed the CORRUPT alarm of a member that had been removed or whose log had diverged.
  "corrupt-alarm",
  // As the leader, this member removed a dead voter, because --cluster-size other voters were responding.
  "dead-voter",
] as const;

export type RepairKind = (typeof REPAIR_KINDS)[number];
