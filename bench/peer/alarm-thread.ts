// A worker thread that acts as a high-resolution timer, because Node's timers count whole milliseconds. It receives a
// `process.hrtime` deadline, and posts a message when the deadline is reached.
import { parentPort } from "node:worker_threads";

const neverNotified = new Int32Array(new SharedArrayBuffer(4));

parentPort?.on("message", (dueNs: bigint) => {
  Atomics.wait(neverNotified, 0, 0, Number(dueNs - process.hrtime.bigint()) / 1e6);
  parentPort?.postMessage(undefined);
});
