// Injected bugs in request completion, retries and failure handling.
// A language model wrote them from the product's code, without reading the simulator or this catalogue.
import type { PlantedBug } from "../planted-bug.ts";

const BUGS: readonly Pick<PlantedBug, "name" | "kind" | "does" | "patches">[] = [
  {
    name: "snapshot-keeps-older-proposals",
    kind: "S",
    does: "installing a snapshot fails only the current term's proposals, so older ones in it are proposed again",
    patches: [
      {
        file: "src/db/replica/writes/proposals.ts",
        find: ".filter(({ term }) => term !== NOT_SENT)",
        replace: ".filter(({ term }) => term === this.context.node.term)",
      },
    ],
  },
  {
    name: "claim-ignores-incarnation",
    kind: "S",
    does: "a restarted member mistakes its previous process's entries for its pending proposals",
    patches: [
      {
        file: "src/db/replica/commands/command-codec.ts",
        find: "at < ORIGIN_TO; at++",
        replace: "at < ORIGIN_FROM + 8; at++",
      },
    ],
  },
  {
    name: "later-attempt-clears-unknown-outcome",
    kind: "S",
    does: "a retry that definitely failed makes the client forget an earlier attempt with an unknown outcome",
    patches: [
      {
        file: "src/client/connection/request.ts",
        find: 'if (meaning === "unknown" && kind !== "read") indeterminate = new IndeterminateError(error.code, error.message);',
        replace:
          'indeterminate = meaning === "unknown" && kind !== "read" ? new IndeterminateError(error.code, error.message) : undefined;',
      },
    ],
  },
  {
    name: "renewal-counted-from-answer",
    kind: "S",
    does: "the client measures a lease's TTL from the renewal response instead of the request",
    patches: [
      {
        file: "src/client/lease.ts",
        find: "return response && { response, askedMs };",
        replace: "return response && { response, askedMs: performance.now() };",
      },
    ],
  },
  {
    name: "lock-granted-from-stale-store",
    kind: "S",
    does: "a waiter gets a lock or leadership without a linearizable check that its key still exists",
    patches: [
      {
        file: "src/db/api/services/wait-queue.ts",
        find: "call);\n    await linearizeStore(member);",
        replace: "call);",
      },
    ],
  },
  {
    name: "streams-outlive-lost-leader",
    kind: "L",
    does: "open streams that require a leader are not closed when the member remains without a leader",
    patches: [
      {
        file: "src/db/api/admission-policy.ts",
        find: 'client.requiresLeader && member.leader === "overdue" ?',
        replace: "false ?",
      },
    ],
  },
];

export const blindRequestBugs: readonly PlantedBug[] = BUGS.map((bug, at) => ({
  ...bug,
  system: "full",
  number: 430 + at,
  ceiling: 500,
}));
