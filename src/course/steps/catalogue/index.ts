// The list of steps. Each step depends on the rules of the earlier steps, and adds about one new rule.
//
// To add a step:
// 1. Write it in this directory, and list it below. Its `run` method is a generator that uses `yield*` in place of
//    `await`. `majoritySuffices` is a short example. ../cluster.ts injects faults, and ../staging/ sets up common
//    situations. The client checks the result of every get. If the scenario might not occur, check for it with
//    `assume`, so that the step reports "not staged" instead of passing without having tested its rule.
// 2. Add a bug that the step must detect to test/course/planted/replica.ts, and list the bug in
//    test/course/steps/virtual-steps.ts, which tests the step in simulated time.
// 3. Add a row to the table in docs/course/course-steps.md.
import type { Step } from "../step.ts";
import { heldRequests, noLeader, readNewLeader, readOldLeader } from "./clients.ts";
import {
  elect,
  followerTimer,
  heartbeat,
  hello,
  minorityLoses,
  redirect,
  reElect,
  stableLeader,
  stepDown,
} from "./elections.ts";
import { figure8 } from "./figure-8.ts";
import { lateAppend, lateReply } from "./late-messages.ts";
import { lateVote } from "./late-vote.ts";
import { oneVote } from "./one-vote.ts";
import { catchUp, conflict, longCatchUp, lostMessages } from "./repair.ts";
import { majoritySuffices, minorityWaits, store, survive } from "./replication.ts";
import { olderLog, shorterLog } from "./safety.ts";

/** All steps, in the order in which a student builds a replica. */
export const STEPS: readonly Step[] = [
  hello,
  elect,
  heartbeat,
  reElect,
  followerTimer,
  stableLeader,
  redirect,
  stepDown,
  minorityLoses,
  lateVote,
  store,
  minorityWaits,
  majoritySuffices,
  survive,
  oneVote,
  shorterLog,
  catchUp,
  lostMessages,
  conflict,
  lateAppend,
  lateReply,
  olderLog,
  readNewLeader,
  readOldLeader,
  longCatchUp,
  figure8,
  noLeader,
  heldRequests,
];
