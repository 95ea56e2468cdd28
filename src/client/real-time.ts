// The client's clock and timers. They come from Node's modules, because test frameworks replace the global ones, and `AbortSignal.timeout`.
//
// A server answers in real time, also while a test uses Jest's fake timers. With those, a call would never retry or time out, and advancing them
// would expire calls and leases. `process.nextTick` and `queueMicrotask` are replaced as well, so the client uses promises in their place.
export { performance } from "node:perf_hooks";
export { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } from "node:timers";

/** The wall clock. Fake timers replace the global class, and leave this one as it is. */
export const RealDate = Date;
