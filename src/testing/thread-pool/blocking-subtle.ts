// Calls `crypto.subtle` synchronously. Node has no synchronous API, so a worker makes the call while this thread
// blocks.
import { MessageChannel, type MessagePort, receiveMessageOnPort } from "node:worker_threads";
import { outsideSimulation } from "../../lab/engine/index.ts";
import { startThread } from "../../platform/threads/index.ts";

interface Thread {
  readonly port: MessagePort;
  /** Set to 1 when the response is available on the port. */
  readonly isAnswered: Int32Array;
}

/** Structured cloning drops an error's `code`, so the code is sent separately. */
type Answer = { readonly result: unknown } | { readonly error: Error; readonly code: unknown };

const ANSWER_MS_MAX = 60_000;
const PROGRAM = `
  const { port, isAnswered } = process.getBuiltinModule("node:worker_threads").workerData;
  port.on("message", async ({ method, args }) => {
    try {
      port.postMessage({ result: await crypto.subtle[method](...args) });
    } catch (error) {
      port.postMessage({ error, code: error.code });
    }
    Atomics.store(isAnswered, 0, 1);
    Atomics.notify(isAnswered, 0);
  });`;

/** The process-wide worker thread. It starts with the first call, and doesn't keep the process alive. */
let thread: Thread | undefined;

export function callSubtle(method: string, args: readonly unknown[]): unknown {
  thread ??= outsideSimulation(connectThread);
  const { port, isAnswered } = thread;
  Atomics.store(isAnswered, 0, 0);
  port.postMessage({ method, args });
  const untilMs = outsideSimulation(() => performance.now()) + ANSWER_MS_MAX;
  // Wait in a loop, because the notification for the previous response may arrive late.
  while (Atomics.load(isAnswered, 0) === 0 && outsideSimulation(() => performance.now()) < untilMs)
    Atomics.wait(isAnswered, 0, 0, ANSWER_MS_MAX);
  const answer: Answer | undefined = receiveMessageOnPort(port)?.message;
  if (answer === undefined) {
    thread = undefined; // a late answer must not reach the next call
    port.close();
    throw new Error(`crypto.subtle.${method} did not finish within ${ANSWER_MS_MAX} ms of real time`);
  }
  if ("result" in answer) return answer.result;
  throw typeof answer.code === "string" ? Object.assign(answer.error, { code: answer.code }) : answer.error;
}

function connectThread(): Thread {
  const { port1, port2 } = new MessageChannel();
  const isAnswered = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  // Without the flags and the environment, the thread loads none of the test's loaders.
  startThread(PROGRAM, { env: {}, transferList: [port2], workerData: { port: port2, isAnswered } }).unref();
  return { port: port1, isAnswered };
}
