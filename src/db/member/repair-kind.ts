// The kinds of repair that a member makes without an operator. Each is a label of keelson_repairs_total.

/** Listed, so that each series exists from the start: Prometheus sees no increase in a series' first sample. */
export const REPAIR_KINDS = [
  // A self-signed certificate was damaged or about to expire, and was created again.
  "certificate",
  // This member led while its disk hung or was much slower than the others, and gave up leadership.
  "leader-disk",
  // This member only served reads because its disk was full, and started normally when there was room.
  "disk-freed",
] as const;

export type RepairKind = (typeof REPAIR_KINDS)[number];
