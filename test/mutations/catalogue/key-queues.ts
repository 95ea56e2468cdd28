// Injected bugs in the queue that orders a client's increments and updates of one key.
import type { PlantedBug } from "../planted-bug.ts";

const file = "src/client/recipes/key-queues.ts";
const EXCLUSION = "if (!isShared || !queue.isShared) return false;";

export const keyQueueBugs: readonly PlantedBug[] = [
  {
    name: "update-overtakes-increment",
    number: 342,
    system: "full",
    kind: "S",
    ceiling: 100,
    does: "an update starts while the client's earlier increments are in flight",
    patches: [{ file, find: EXCLUSION, replace: "if (!queue.isShared) return false;" }],
  },
  {
    name: "increment-overtakes-update",
    number: 343,
    system: "full",
    kind: "S",
    ceiling: 100,
    does: "an increment starts during the client's earlier update",
    patches: [{ file, find: EXCLUSION, replace: "if (!isShared) return false;" }],
  },
  {
    name: "cancelled-call-blocks-queue",
    number: 344,
    system: "full",
    kind: "L",
    ceiling: 100,
    does: "a cancelled call stays in its key's queue, and blocks the queue forever",
    patches: [{ file, find: "queue.remove(waiter);", replace: "if (hasTurn) queue.remove(waiter);" }],
  },
];
