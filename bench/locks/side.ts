// One of the compared setups: three servers, and the worker processes that use them.

import type { Release } from "../../test/releases/releases.ts";
import { buildPreviousRelease } from "../previous-release.ts";
import type { Library } from "./locks.ts";
import { type Servers, startKeelson, startRedis } from "./servers.ts";
import { Worker } from "./worker.ts";

export interface Setup {
  readonly name: string;
  readonly library: Library;
  /** The source tree to load Keelson's client from. Defaults to this repository. */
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

/** Returns a setup that uses the server and the client of an earlier release. */
export function setupOf(release: Release): Setup {
  const checkout = buildPreviousRelease(release);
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

  /** Returns the worker with this index. It is started on first use and then reused, so that its JIT stays warm. */
  async worker(index: number): Promise<Worker> {
    this.#workers[index] ??= await this.startWorker();
    return this.#workers[index];
  }

  /** Starts and connects a new worker. The caller must dispose of it. */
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
