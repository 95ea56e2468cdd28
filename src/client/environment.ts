// The points at which a simulation takes the place of the machine, for clients that a program creates itself.
import type { Duplex } from "node:stream";
import type { ConnectionOptions } from "./connection/connection-options.ts";

export interface Environment {
  /** The options that replace those of a new client. Undefined: the calling code isn't simulated. */
  redirection(): Pick<ConnectionOptions, "endpoints" | "dialer" | "holderName"> | undefined;
  /** Called before each attempt of a call is written to `socket`. `path` is "/package.Service/Method". */
  sending(socket: Duplex, path: string): void;
}

/** Undefined outside simulations. */
export let environment: Environment | undefined;

/** Sets the environment of all clients in this process, until the result is disposed. */
export function useEnvironment(next: Environment | undefined): Disposable {
  const previous = environment;
  environment = next;
  return { [Symbol.dispose]: () => void useEnvironment(previous) };
}
