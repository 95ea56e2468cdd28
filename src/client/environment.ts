// Hooks that let a simulation intercept the clients that the application under test creates.
import type { Duplex } from "node:stream";
import type { ConnectionOptions } from "./connection/connection-options.ts";

export interface Environment {
  /**
   * Returns the options that direct a new client to the simulated cluster, or undefined if the caller is not simulated.
   */
  redirection(): Pick<ConnectionOptions, "endpoints" | "dialer" | "holderName"> | undefined;
  /** Called before each attempt of a call is written to `socket`. `path` is "/package.Service/Method". */
  sending(socket: Duplex, path: string): void;
}

/** The hooks of the running simulation, or undefined if no simulation is running. */
export let environment: Environment | undefined;

/** Sets the environment of all clients in this process, until the result is disposed. */
export function useEnvironment(next: Environment | undefined): Disposable {
  const previous = environment;
  environment = next;
  return { [Symbol.dispose]: () => void useEnvironment(previous) };
}
