// Starts worker threads in a process whose working directory may be deleted at any time, for example by a deployment.
//
// Problem: Node calls `process.cwd()` while it starts a thread, and the thread fails if that call throws. Leaving the
// directory would change the meaning of relative paths, and not all of them can be made absolute: the path of a Unix
// socket is limited to about 100 bytes.
//
// Solution: a thread asks the system for the directory only once, even if that fails. With `--require`, the first call
// comes from the module preloader, which tolerates a deleted directory. The program is then loaded from a data: URL,
// because the `eval` option would need the directory to name the script. Node does not document this behaviour, so
// start-thread.test.ts checks it.
import { Worker, type WorkerOptions } from "node:worker_threads";

const PRELOAD_ANY_MODULE = ["--require", "node:path"];
/**
 * The parts of NODE_OPTIONS that a thread needs to find packages. Other preloaded modules are meant for the main thread.
 * Removing only those would not work: Node rejects process-wide options, such as `--use-openssl-ca`, in an edited value.
 */
const RESOLUTION_OPTION =
  /(?<!\S)(?:--preserve-symlinks|(?:--require|-r)[ =]+(?:"[^"]*\.pnp\.c?js"|\S*\.pnp\.c?js))(?!\S)/g;

interface ThreadOptions extends Pick<WorkerOptions, "workerData" | "transferList" | "resourceLimits"> {
  /** The default is the environment of this process. */
  readonly env?: NodeJS.ProcessEnv;
}

/**
 * Runs `source` as an ES module on a new thread, without the process's command line flags. The worker's "error" event
 * reports failures. On Deno, the working directory must exist.
 */
export function startThread(source: string, { env = process.env, ...options }: ThreadOptions = {}): Worker {
  return new Worker(new URL(`data:text/javascript,${encodeURIComponent(source)}`), {
    ...options,
    env: { ...env, NODE_OPTIONS: env["NODE_OPTIONS"]?.match(RESOLUTION_OPTION)?.join(" ") ?? "" },
    execArgv: PRELOAD_ANY_MODULE,
  });
}
