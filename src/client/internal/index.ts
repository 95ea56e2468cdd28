// The parts of the client that a simulation needs, and that the package doesn't export.
export { LinkedAbort } from "../abort.ts";
export { useClock } from "../real-time.ts";
