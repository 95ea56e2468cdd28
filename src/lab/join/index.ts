// The simulated system `join`: hosts that form and repair a cluster with --initial-cluster-state=auto, in virtual time.
// Start reading at simulate-join-seed.ts.
export { simulateJoinSeed } from "./simulate-join-seed.ts";
