// The system `full`: the shipped client against members with their real API, in virtual time, judged from outside. See
// docs/lab/simulator.md.
export { simulateFullSeed } from "./simulate-full-seed.ts";
