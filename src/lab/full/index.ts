// The simulated system `full`: runs the production client against members with their real API in virtual time, and
// checks the results that the clients observe. See docs/internals/testing.md.
export { simulateFullSeed } from "./simulate-full-seed.ts";
