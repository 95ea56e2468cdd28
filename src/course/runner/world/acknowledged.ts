// The last acknowledged put of each key: per client, or for all clients when they share their keys.
import type { CourseAddress } from "../../protocol.ts";

/** The acknowledged puts of a run. */
export class Acknowledged {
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

  /** One of the keys that `client` may ask for; `choice` is in [0, 1). Undefined while there is none. */
  chooseKey(client: CourseAddress, choice: number): string | undefined {
    const keys = [...(this.#values.get(this.#owner(client))?.keys() ?? [])];
    return keys[Math.floor(choice * keys.length)];
  }

  /** The value that a get must return now. Undefined with shared keys, where only the whole history decides. */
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
