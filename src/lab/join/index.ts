// The simulated system `join`: hosts that form and repair a cluster in virtual time, with --initial-cluster-state=auto
// or with a simulated operator. Start reading at simulate-join-seed.ts.
//
// Limits: hosts have no client port, are never paused, and are never permanent learners. A volume is never mounted over
// the directory of a running member. A CORRUPT alarm is raised without changing any data. The Raft rules are not
// checked for clones, in a second cluster that an accident or a recovery has created, or after volumes have been rolled
// back or restored. Random runs are too short for a split that is found after five minutes, so scripted tests cover it.
// Losing a disk just after a member's first start is tested only with `auto`.
export { simulateJoinSeed } from "./simulate-join-seed.ts";
