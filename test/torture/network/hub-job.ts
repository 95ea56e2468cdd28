// Runs a function in a process of its own, on the hub of a new network.
import { once } from "node:events";
import { spawnOnHub } from "../../support/cluster/machines.ts";

type Job<Options, Result> = (options: Options, onProgress: (line: string) => void) => Promise<Result>;
type Report<Result> = { readonly progress: string } | { readonly result: Result };

/**
 * Returns a function that starts `module` as the program of a new hub. There, this same call runs the job. So a module
 * can have one job, and its options must be JSON. The function resolves when the hub's processes and namespaces are
 * gone.
 */
export function hubJob<Options, Result>(module: ImportMeta, job: Job<Options, Result>): Job<Options, Result> {
  if (module.main) setImmediate(() => void serve(job)); // after the rest of the module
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
  process.exit(); // without waiting for the connections that grpc-js still tries
}
