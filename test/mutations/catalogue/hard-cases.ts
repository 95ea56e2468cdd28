// Injected bugs that ordinary faults and requests don't reach: a replay from the WAL that loses messages, and a range
// that is only partly permitted.
import type { PlantedBug } from "../planted-bug.ts";
import { memberBug } from "./member-bug.ts";

export const hardCaseBugs: readonly PlantedBug[] = [
  memberBug(
    {
      name: "rewound-window-stays-full",
      number: 272,
      seed: 980861505,
      does: "the replay window keeps its byte count when it is rewound after lost messages",
      kind: "L",
      ceiling: 1000,
    },
    [
      "db/replica/snapshots/replay-window.ts",
      "this.keepBatches((lastIndex) => lastIndex < index);",
      "this.batches = this.batches.filter(({ lastIndex }) => lastIndex < index);",
    ],
  ),
  memberBug(
    {
      name: "lost-probe-never-repeated",
      number: 273,
      seed: 5092,
      does: "during a replay from the WAL, the leader asks only once whether the follower's store is durable",
      kind: "L",
      ceiling: 1000,
    },
    [
      "db/replica/snapshots/wal-archive.ts",
      "for (const [follower, { window }] of this.cursors) this.probe(follower, window);",
      "",
    ],
  ),
  {
    system: "full",
    name: "range-authorized-by-first-key",
    number: 355,
    seed: 1000,
    does: "a range read needs permission only for its first key",
    kind: "S",
    ceiling: 300,
    patches: [
      {
        file: "src/db/api/services/kv/kv-service.ts",
        find: "accesses: readAccessOf(request),",
        replace: "accesses: readAccessOf({ key: request.key }),",
      },
    ],
  },
  {
    system: "full",
    name: "watch-authorized-by-first-key",
    number: 356,
    seed: 1000,
    does: "a watch needs permission only for the first key of its range",
    kind: "S",
    ceiling: 300,
    patches: [
      {
        file: "src/db/api/services/watch/watch-session.ts",
        find: "readAccessOf(keyRange)",
        replace: "readAccessOf({ key: keyRange.key })",
      },
      {
        file: "src/db/api/services/watch/watch-service.ts",
        find: "readAccessOf(createRequest)",
        replace: "readAccessOf({ key: createRequest.key })",
      },
    ],
  },
];
