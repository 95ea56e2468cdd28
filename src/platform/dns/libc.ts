// DNS lookups through the C library. Each lookup occupies a libuv pool thread until it completes, and can't be
// cancelled.
import { lookup, lookupService } from "node:dns/promises";
import type { LookupResult } from "./name-servers.ts";

/** Callers share a pending lookup, so that the retries of one name occupy one thread. */
export class LibcLookups {
  readonly #pending = new Map<string, Promise<LookupResult>>();

  addressesOf(name: string): Promise<LookupResult> {
    return this.#deduplicate(name, async () => (await lookup(name, { all: true })).map(({ address }) => address));
  }

  namesOf(address: string): Promise<LookupResult> {
    return this.#deduplicate(address, async () => [(await lookupService(address, 0)).hostname]);
  }

  #deduplicate(subject: string, find: () => Promise<readonly string[]>): Promise<LookupResult> {
    const result =
      this.#pending.get(subject) ??
      find()
        .catch(({ code }: NodeJS.ErrnoException) => (code === "ENOTFOUND" ? "not-found" : "failed"))
        .finally(() => this.#pending.delete(subject));
    this.#pending.set(subject, result);
    return result;
  }
}
