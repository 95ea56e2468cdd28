// An alarm that is finer than Node's timers, which count whole milliseconds. It receives a time of `process.hrtime`,
// and answers at that time.
import { parentPort } from "node:worker_threads";

const neverNotified = new Int32Array(new SharedArrayBuffer(4));

parentPort?.on("message", (dueNs: bigint) => {
  Atomics.wait(neverNotified, 0, 0, Number(dueNs - process.hrtime.bigint()) / 1e6);
  parentPort?.postMessage(undefined);
});
