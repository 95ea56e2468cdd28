// The order of the steps. Each needs the rules of those before it, and about one more.
import type { Step } from "../step.ts";
import { heldRequests, readNewLeader, readOldLeader } from "./clients.ts";
import { elect, heartbeat, hello, minorityLoses, redirect, reElect, stableLeader, stepDown } from "./elections.ts";
import { oneVote } from "./one-vote.ts";
import { catchUp, conflict, longCatchUp, lostMessages } from "./repair.ts";
import { majoritySuffices, minorityWaits, store, survive } from "./replication.ts";
import { figure8, olderLog, shorterLog } from "./safety.ts";

/** All steps, in the order in which a student builds a replica. */
export const STEPS: readonly Step[] = [
  hello,
  elect,
  heartbeat,
  reElect,
  stableLeader,
  redirect,
  stepDown,
  minorityLoses,
  store,
  minorityWaits,
  majoritySuffices,
  survive,
  oneVote,
  shorterLog,
  catchUp,
  lostMessages,
  conflict,
  olderLog,
  readNewLeader,
  readOldLeader,
  longCatchUp,
  figure8,
  heldRequests,
];
