// Combines all clients of the torture test.
import { Prng } from "../../src/base/index.ts";
import type { Addresses } from "./callers/libraries.ts";
import { Load } from "./clients.ts";
import { Compactor } from "./compactor.ts";
import { LockLoad } from "./locks.ts";
import { PairLoad } from "./pairs.ts";
import { Watcher } from "./watchers.ts";

const TIMEOUT_MS = 3000;
const LOCK_CLIENTS = 4;
const PAIR_CLIENTS = 4;
/** Short, so that leases do expire during an outage. */
const LEASE_TTL_SECONDS = 3;

export interface WorkloadOptions {
  readonly addresses: Addresses;
  readonly seed: number;
  readonly clients: number;
  readonly keys: number;
}

/**
 * The clients, the watchers and a compactor. The compactor waits for all watchers except the deliberately lagging ones.
 */
export class Workload {
  readonly load: Load;
  readonly locks: LockLoad;
  readonly pairs: PairLoad;
  readonly compactor: Compactor;
  readonly watchers: readonly Watcher[];
  readonly laggingWatchers: readonly Watcher[];

  constructor({ addresses, seed, clients, keys }: WorkloadOptions) {
    const { urls } = addresses;
    const prngOf = (name: string) => (client: number) => new Prng(`torture/${seed}/${name}/${client}`);
    const pauses = new Prng(`torture/${seed}/naps`);
    const common = { urls, timeoutMs: TIMEOUT_MS };
    this.load = new Load({ addresses, timeoutMs: TIMEOUT_MS, clients, keys, prngOf: prngOf("client") });
    this.locks = new LockLoad({
      ...common,
      clients: LOCK_CLIENTS,
      ttlSeconds: LEASE_TTL_SECONDS,
      prngOf: prngOf("lock"),
    });
    this.pairs = new PairLoad({ ...common, clients: PAIR_CLIENTS, prngOf: prngOf("pair") });
    this.watchers = urls.flatMap((_, member) => [new Watcher(urls, member), new Watcher(urls, member + 1)]);
    this.laggingWatchers = urls.map(
      (_, member) => new Watcher(urls, member, () => pauses.integer({ from: 0, to: 4000 })),
    );
    const allowed = (): number => Math.min(...this.watchers.map(({ revision }) => revision));
    this.compactor = new Compactor({ ...common, prng: prngOf("compactor")(0), allowed });
  }

  start(): void {
    for (const one of [...this.watchers, ...this.laggingWatchers, this.load, this.locks, this.pairs, this.compactor])
      one.start();
  }

  /** Stops the clients after their current operations. The watchers keep running. */
  async stop(): Promise<void> {
    await Promise.all([this.load, this.locks, this.pairs, this.compactor].map((one) => one.stop()));
  }

  /** Stops the clients and the watchers, which would otherwise keep the process alive. */
  async abort(): Promise<void> {
    await Promise.all([this.stop(), ...[...this.watchers, ...this.laggingWatchers].map((watcher) => watcher.stop())]);
  }
}
