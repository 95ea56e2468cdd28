// Groups the calls of one client that wait for the same lock or election. They share one watch of the wait queue, which
// closes when the last call leaves.
import type { ClusterConnection } from "../connection/cluster-connection.ts";
import { toMapKey } from "../kv/key-value.ts";
import type { GetResult } from "../kv/results.ts";
import type { QueueSource } from "./queue-scan.ts";
import { QueueWatch } from "./queue-watch.ts";

/**
 * Watching a whole queue saves requests, but each client that does so receives every event. A client therefore starts a
 * watch only if the queue has at most this many entries for each of the client's own waiters. That also limits a queue
 * to roughly this many watches.
 */
const CONTENDERS_PER_WAITER_MAX = 8;

const groupsByConnection = new WeakMap<ClusterConnection, Map<string, WaiterGroup>>();

export class WaiterGroup {
  readonly #onEmpty: () => void;
  #size = 0;
  #watch: QueueWatch | undefined;

  private constructor(onEmpty: () => void) {
    this.#onEmpty = onEmpty;
  }

  /** Adds a call to the group of its client and queue. The call must `leave` exactly once. */
  static join({ connection, keys }: QueueSource): WaiterGroup {
    const groups = groupsByConnection.get(connection) ?? new Map<string, WaiterGroup>();
    groupsByConnection.set(connection, groups);
    const name = toMapKey(keys.start);
    const group = groups.get(name) ?? new WaiterGroup(() => groups.delete(name));
    groups.set(name, group);
    group.#size++;
    return group;
  }

  get isWatching(): boolean {
    return this.#watch?.isClosed === false;
  }

  /**
   * Returns the group's shared watch, starting it if necessary from `page`, the first page of the queue's range.
   * Returns undefined if a watch would mostly deliver events for application data or for other clients' waiters.
   */
  watch(source: QueueSource, page: GetResult): QueueWatch | undefined {
    if (this.#watch !== undefined) {
      const wasRestored = this.#watch.clusterId !== page.header.clusterId;
      if (wasRestored) this.#watch.close();
      if (!this.#watch.isClosed) return this.#watch;
    }
    if (page.count > this.#size * CONTENDERS_PER_WAITER_MAX) return undefined;
    if (!page.kvs.every((kv) => source.keys.isContender(kv))) return undefined;
    this.#watch = new QueueWatch(source, page);
    return this.#watch;
  }

  leave(): void {
    this.#size--;
    if (this.#size > 0) return;
    this.#watch?.close();
    this.#onEmpty();
  }
}
