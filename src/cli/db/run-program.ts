// Programs that a command starts: under a lock, or for each event of a watch.
import { type ChildProcess, spawn } from "node:child_process";
import { constants } from "node:os";
import { CommandFailure } from "./session.ts";

/**
 * Runs a program on this process's standard streams, with additional environment variables. Resolves with its exit
 * status, or 128 plus the number of the signal that ended it. Rejects with CommandFailure if it cannot be started.
 * Aborting `signal` sends it SIGTERM.
 */
export async function runProgram(
  program: readonly string[],
  { environment, signal }: { readonly environment: Readonly<Record<string, string>>; readonly signal?: AbortSignal },
): Promise<number> {
  const { child, exited } = startProgram(program, environment);
  const terminate = (): void => {
    child.kill("SIGTERM");
  };
  signal?.addEventListener("abort", terminate, { once: true });
  if (signal?.aborted === true) terminate();
  try {
    return await exited;
  } finally {
    signal?.removeEventListener("abort", terminate);
  }
}

/** Starts a program. `exited` settles as described for `runProgram`. */
export function startProgram(
  [program = "", ...words]: readonly string[],
  environment: Readonly<Record<string, string>>,
): { readonly child: ChildProcess; readonly exited: Promise<number> } {
  if (program === "") throw new CommandFailure("cannot run the program: its name is empty");
  const child = spawn(program, words, { stdio: "inherit", env: { ...process.env, ...environment } });
  const exited = new Promise<number>((resolve, reject) => {
    const advice = program.includes(" ") ? "; give the program and its arguments as separate words, or use sh -c" : "";
    child.on("error", (error) => reject(new CommandFailure(`cannot run ${program}: ${error.message}${advice}`)));
    child.on("close", (status, signalName) =>
      resolve(status ?? 128 + (signalName === null ? 0 : constants.signals[signalName])),
    );
  });
  return { child, exited };
}
