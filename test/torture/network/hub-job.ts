// Runs a function in a child process on the hub (the central namespace) of a new virtual network.
import { once } from "node:events";
import { spawnOnHub } from "../../support/cluster/machines.ts";

type Job<Options, Result> = (options: Options, onProgress: (line: string) => void) => Promise<Result>;
type Report<Result> = { readonly progress: string } | { readonly result: Result };

/**
 * Returns a function that runs `job` on a new hub, and resolves when the hub's processes and namespaces are gone.
 *
 * The function starts `module` as the hub's main module, where this same `hubJob` call runs the job. A module can
 * therefore define only one job, and the job's options must be serializable as JSON.
 */
export function hubJob<Options, Result>(module: ImportMeta, job: Job<Options, Result>): Job<Options, Result> {
  if (module.main) setImmediate(() => void serve(job)); // wait until the module is fully evaluated
  return async (options, onProgress) => {
    const child = spawnOnHub(module.filename, JSON.stringify(options));
    let done: { readonly result: Result } | undefined;
    child.on("message", (report: Report<Result>) => {
      if ("progress" in report) onProgress(report.progress);
      else done = report;
    });
    const [status, signal] = await once(child, "close");
    if (done === undefined) throw new Error(`${job.name} exited without a result (${signal ?? `status ${status}`})`);
    return done.result;
  };
}

/** A job that fails crashes the process, which prints the error. */
async function serve<Options, Result>(job: Job<Options, Result>): Promise<void> {
  const send = (report: Report<Result>): Promise<unknown> => new Promise((resolve) => process.send?.(report, resolve));
  const result = await job(JSON.parse(process.argv[2] ?? ""), (progress) => void send({ progress }));
  await send({ result });
  process.exit(); // do not wait for grpc-js, which keeps trying to reconnect
}
