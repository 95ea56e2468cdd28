// The last acknowledged put of each key: per client, or for all clients when they share their keys.
import type { CourseAddress } from "../../protocol.ts";

/** The acknowledged puts of a run. */
export class AcknowledgedPuts {
  readonly #shared: boolean;
  /** Key to value, by owner, in the order of the keys' first acknowledgements. */
  readonly #values = new Map<string, Map<string, string>>();

  constructor({ shared }: { shared: boolean }) {
    this.#shared = shared;
  }

  put(client: CourseAddress, key: string, value: string): void {
    const owner = this.#owner(client);
    const values = this.#values.get(owner) ?? new Map<string, string>();
    this.#values.set(owner, values.set(key, value));
  }

  /** Selects an acknowledged key for `client` to read, using `choice` in [0, 1). Returns undefined if there is none. */
  chooseKey(client: CourseAddress, choice: number): string | undefined {
    const keys = [...(this.#values.get(this.#owner(client))?.keys() ?? [])];
    return keys[Math.floor(choice * keys.length)];
  }

  /** Returns the value that a get must return now, or undefined for shared keys, which need a linearizability check. */
  expected(client: CourseAddress, key: string): string | undefined {
    return this.#shared ? undefined : this.last(client, key);
  }

  /** The value of the key's last acknowledged put. */
  last(client: CourseAddress, key: string): string | undefined {
    return this.#values.get(this.#owner(client))?.get(key);
  }

  #owner(client: CourseAddress): string {
    return this.#shared ? "all" : client;
  }
}
