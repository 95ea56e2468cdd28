// Starts a worker process and sends it commands over IPC.
import { type ChildProcess, fork } from "node:child_process";
import path from "node:path";
import { ROOT } from "../../test/support/repository.ts";
import { killOnExit } from "../../test/support/run-program.ts";
import type { Library } from "./locks.ts";
import type { Commands, Request } from "./worker-program.ts";

const PROGRAM = path.join(import.meta.dirname, "worker-program.ts");

export class Worker implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;
  readonly #pending = new Map<number, (result: never) => void>();
  #nextId = 0;

  constructor(library: Library, endpoints: readonly string[], checkout = ROOT) {
    this.#child = fork(PROGRAM, [library, checkout, ...endpoints], { execArgv: [] });
    killOnExit(this.#child);
    this.#exited = new Promise((resolve) => this.#child.once("exit", (status, signal) => resolve(signal ?? status)));
    this.#child.on("message", ({ id, result }: { id: number; result: never }) => {
      this.#pending.get(id)?.(result);
      this.#pending.delete(id);
    });
  }

  /** Runs a command in the worker. Rejects if the worker exits first. */
  call<Name extends keyof Commands>(
    command: Name,
    ...parameters: Parameters<Commands[Name]>
  ): Promise<Awaited<ReturnType<Commands[Name]>>> {
    return new Promise((resolve, reject) => {
      const request: Request = { id: this.#nextId++, command, parameters };
      this.#pending.set(request.id, resolve);
      this.#child.send(request, (error) => error && reject(error));
      this.#exited.then((cause) => reject(new Error(`a worker exited (${cause}) during the command ${command}`)));
    });
  }

  signal(name: NodeJS.Signals): void {
    this.#child.kill(name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.signal("SIGKILL");
    await this.#exited;
  }
}
