// Kills the process `delayMs` after the main thread sets `trigger`. Unlike a timer, a thread can interrupt synchronous
// code, and can wait for less than a millisecond.
import { parentPort, workerData } from "node:worker_threads";

const { trigger, delayMs }: { trigger: Int32Array; delayMs: number } = workerData;
parentPort?.postMessage("ready");
Atomics.wait(trigger, 0, 0);
Atomics.wait(trigger, 0, 1, delayMs);
process.kill(process.pid, "SIGKILL");
