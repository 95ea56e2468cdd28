// Injected bugs that appear only when a delayed response arrives after a member has restarted.
import type { PlantedBug } from "../planted-bug.ts";
import { memberBug } from "./member-bug.ts";

export const lateResponseBugs: readonly PlantedBug[] = [
  memberBug(
    {
      name: "lease-answer-of-earlier-life",
      number: 350,
      does: "a restarted member accepts a lease response that was meant for its previous process",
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
      does: "a forwarded read is identified only by its context, so a response to a previous process matches it",
      kind: "S",
      ceiling: 500,
    },
    ["raft/read-index.ts", "const onWire = ", "const onWire = context;\n  void "],
  ),
  memberBug(
    {
      name: "refusal-of-earlier-life",
      number: 352,
      does: "a restarted member accepts a proposal rejection that was meant for its previous process",
      kind: "S",
      ceiling: 500,
    },
    ["db/replica/writes/proposals.ts", "    if (incarnation !== this.context.self.incarnation) return;\n", ""],
  ),
];
