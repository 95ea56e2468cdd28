// A side of the comparison: three servers, and the worker processes that use them.
import { checkOut, type Release } from "../../test/releases/releases.ts";
import type { Library } from "./locks.ts";
import { type Servers, startKeelson, startRedis } from "./servers.ts";
import { Worker } from "./worker.ts";

export interface Setup {
  readonly name: string;
  readonly library: Library;
  /** Other sources of Keelson's client than this clone's. */
  readonly checkout?: string;
  readonly startServers: () => Promise<Servers>;
}

export const SETUPS: readonly Setup[] = [
  { name: "keelson", library: "keelson", startServers: startKeelson },
  { name: "redlock, no sync", library: "redlock", startServers: () => startRedis([]) },
  {
    name: "redlock, `appendfsync always`",
    library: "redlock",
    startServers: () => startRedis(["--appendonly", "yes", "--appendfsync", "always"]),
  },
];

/** The members and the client of an earlier release. */
export function setupOf(release: Release): Setup {
  const checkout = checkOut(release);
  return { name: release, library: "keelson", checkout, startServers: () => startKeelson(checkout) };
}

export class Side implements AsyncDisposable {
  readonly setup: Setup;
  readonly servers: Servers;
  readonly #workers: Worker[] = [];

  private constructor(setup: Setup, servers: Servers) {
    this.setup = setup;
    this.servers = servers;
  }

  static async start(setup: Setup): Promise<Side> {
    return new Side(setup, await setup.startServers());
  }

  /** The worker with this index. It starts on first use and then stays, so that its code stays compiled. */
  async worker(index: number): Promise<Worker> {
    this.#workers[index] ??= await this.startWorker();
    return this.#workers[index];
  }

  /** A connected worker that belongs to the caller. */
  async startWorker(): Promise<Worker> {
    const worker = new Worker(this.setup.library, this.servers.endpoints, this.setup.checkout);
    await worker.call("get", "any key");
    return worker;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#workers.map((worker) => worker[Symbol.asyncDispose]()));
    await this.servers[Symbol.asyncDispose]();
  }
}
