// The catalogue of injected bugs, sorted by number, and the controls.
//
// The numbers have gaps. These bugs are omitted because they have no observable effect:
// - 43: a lock client omits its own checks. The lock recipe runs outside the members, and `npm run torture` tests it.
// - 103: a completed write marks the entries that replaced it as durable. Only a leader uses its own durable index, a
//   node leads only after its vote is written, and writes complete in order.
// - 214: deleted rows remain readable until the next commit. Every reader uses the index, which skips them.
import { isHeldBack, type PlantedBug } from "../planted-bug.ts";
import { blindBugs } from "./blind.ts";
import { blindRaftBugs } from "./blind-raft.ts";
import { blindStartBugs } from "./blind-start.ts";
import { blindTransportBugs } from "./blind-transport.ts";
import { callBugs } from "./calls.ts";
import { clientAndApiBugs } from "./clients.ts";
import { commandBugs } from "./commands.ts";
import { decisionBugs } from "./decisions.ts";
import { electionBugs } from "./elections.ts";
import { fastPathBugs } from "./fast-paths.ts";
import { guaranteeBugs } from "./guarantees.ts";
import { hardCaseBugs } from "./hard-cases.ts";
import { inventedBugs } from "./inventions.ts";
import { joinBugs } from "./joins.ts";
import { leaseBugs } from "./leases.ts";
import { limitBugs } from "./limits.ts";
import { logBugs } from "./logs.ts";
import { wholeMemberBugs } from "./members.ts";
import { membershipBugs } from "./memberships.ts";
import { readBugs } from "./reads.ts";
import { recoveryBugs } from "./recoveries.ts";
import { replicationBugs } from "./replication.ts";
import { shellBugs } from "./shells.ts";
import { snapshotBugs } from "./snapshots.ts";
import { storeBugs } from "./stores.ts";
import { streamBugs } from "./streams.ts";
import { thresholdBugs } from "./thresholds.ts";
import { watchBugs } from "./watches.ts";

export { controls } from "./controls.ts";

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
  ...watchBugs,
  ...leaseBugs,
  ...wholeMemberBugs,
  ...logBugs,
  ...limitBugs,
  ...blindRaftBugs,
  ...clientAndApiBugs,
  ...streamBugs,
  ...blindBugs,
  ...blindTransportBugs,
  ...blindStartBugs,
  ...joinBugs,
  ...recoveryBugs,
  ...fastPathBugs,
  ...guaranteeBugs,
  ...decisionBugs,
  ...hardCaseBugs,
  ...thresholdBugs,
].sort((one, other) => one.number - other.number);

/** The bugs that may be used to tune fault injection and checkers. The others are held out for evaluation. */
export const openBugs: readonly PlantedBug[] = plantedBugs.filter((bug) => !isHeldBack(bug));
