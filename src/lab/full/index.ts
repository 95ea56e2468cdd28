// The simulated system `full`: runs the production client against members with their real API in virtual time, and
// checks the results that the clients observe. See docs/internals/testing.md.
//
// Limits: no response is larger than 4 MiB, clients never receive the "server stopped" error, data within a connection
// is never reordered, and clocks jump but don't drift. Compaction by revision count is not simulated. Only seeds
// without faults, or with nothing but restarts, check that keys expire on time.
export { simulateFullSeed } from "./simulate-full-seed.ts";
