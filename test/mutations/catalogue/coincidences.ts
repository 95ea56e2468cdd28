// Bugs that show only when an answer is late.
import type { PlantedBug } from "../planted-bug.ts";
import { memberBug } from "./member-bug.ts";

export const coincidenceBugs: readonly PlantedBug[] = [
  memberBug(
    {
      name: "lease-answer-of-earlier-life",
      number: 350,
      does: "a restarted member takes a lease answer to its earlier process for one to its own request",
      kind: "S",
      ceiling: 500,
    },
    [
      "db/replica/replica.ts",
      "if (message.incarnation === self.incarnation) this.leases.requests.answered(message.answers);",
      "this.leases.requests.answered(message.answers);",
    ],
  ),
  memberBug(
    {
      name: "read-answer-of-earlier-life",
      number: 351,
      does: "a forwarded read is named by its context alone, so an answer to an earlier process matches it",
      kind: "S",
      ceiling: 500,
    },
    ["raft/read-index.ts", "const onWire = ", "const onWire = context;\n  void "],
  ),
  memberBug(
    {
      name: "refusal-of-earlier-life",
      number: 352,
      does: "a restarted member takes the refusal of a proposal of its earlier process for that of its own",
      kind: "S",
      ceiling: 500,
    },
    ["db/replica/writes/proposals.ts", "    if (incarnation !== this.context.self.incarnation) return;\n", ""],
  ),
];
