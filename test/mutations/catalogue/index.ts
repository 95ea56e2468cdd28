// The catalogue of planted bugs, in the order of their numbers, and the controls.
//
// Unused numbers, whose bugs have no observable effect:
//   43   what a client of a lock must check itself: that recipe lives above the members, and `npm run torture` judges it
//   103  the end of a write counts for what has replaced it: only a leader looks at how far its own log is durable, it leads only after the write
//        of its vote, and writes end in order
//   214  removed rows are read until the next commit: every reader skips them by the index
import { isHeldBack, type PlantedBug } from "../planted-bug.ts";
import { blindBugs } from "./blind.ts";
import { blindRequestBugs } from "./blind-requests.ts";
import { blindStartBugs } from "./blind-start.ts";
import { blindTransportBugs } from "./blind-transport.ts";
import { callBugs } from "./calls.ts";
import { clientAndApiBugs } from "./clients.ts";
import { coincidenceBugs } from "./coincidences.ts";
import { commandBugs } from "./commands.ts";
import { diskBugs } from "./disks.ts";
import { electionBugs } from "./elections.ts";
import { inventedBugs } from "./inventions.ts";
import { joinBugs } from "./joins.ts";
import { keyQueueBugs } from "./key-queues.ts";
import { leaseBugs } from "./leases.ts";
import { logBugs } from "./logs.ts";
import { wholeMemberBugs } from "./members.ts";
import { membershipBugs } from "./memberships.ts";
import { promiseBugs } from "./promises.ts";
import { bugsReadAfresh } from "./read-afresh.ts";
import { readBugs } from "./reads.ts";
import { repairBugs } from "./repairs.ts";
import { replicationBugs } from "./replication.ts";
import { shellBugs } from "./shells.ts";
import { shortCutBugs } from "./short-cuts.ts";
import { snapshotBugs } from "./snapshots.ts";
import { storeBugs } from "./stores.ts";
import { watchBugs } from "./watches.ts";

export { controls } from "./controls.ts";

const bugsWrittenBlind: readonly PlantedBug[] = [
  ...blindBugs,
  ...blindRequestBugs,
  ...blindTransportBugs,
  ...blindStartBugs,
];

export const plantedBugs: readonly PlantedBug[] = [
  ...electionBugs,
  ...replicationBugs,
  ...membershipBugs,
  ...readBugs,
  ...snapshotBugs,
  ...shellBugs,
  ...inventedBugs,
  ...storeBugs,
  ...commandBugs,
  ...callBugs,
  ...keyQueueBugs,
  ...watchBugs,
  ...leaseBugs,
  ...wholeMemberBugs,
  ...logBugs,
  ...bugsReadAfresh,
  ...coincidenceBugs,
  ...clientAndApiBugs,
  ...bugsWrittenBlind,
  ...joinBugs,
  ...repairBugs,
  ...diskBugs,
  ...shortCutBugs,
  ...promiseBugs,
].sort((one, other) => one.number - other.number);

/** Whom faults and oracles may be tuned on. */
export const openBugs: readonly PlantedBug[] = plantedBugs.filter((bug) => !isHeldBack(bug));
