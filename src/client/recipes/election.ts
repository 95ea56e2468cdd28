// Elections: many campaign, one leads, all can see who.
import { RpcError } from "../../protocol/etcd/index.ts";
import type { Connection } from "../connection/connection.ts";
import { CompactedError, isOutage } from "../errors.ts";
import { range } from "../kv/index.ts";
import { type Bytes, type Header, type KeyValue, toText } from "../kv/key-value.ts";
import { toRangeRequest } from "../kv/options.ts";
import { compare, op, Txn } from "../kv/txn.ts";
import type { KeptLease } from "../lease.ts";
import { Watcher } from "../watch/watch.ts";
import { type Acquisition, acquire, type Contender, type QueueEntry, queuePrefix } from "./wait-queue.ts";

/** The leadership that a campaign has won, until it is resigned or lost. */
export class Leadership implements AsyncDisposable {
  readonly key: string;
  /** Greater for each leader than for those before. */
  readonly revision: number;
  readonly header: Header;
  readonly #connection: Connection;
  readonly #lease: KeptLease;
  readonly #entry: QueueEntry;

  private constructor(connection: Connection, lease: KeptLease, { entry, header }: Acquisition) {
    this.#connection = connection;
    this.#lease = lease;
    this.#entry = entry;
    this.key = toText(entry.key);
    this.revision = entry.revision;
    this.header = header;
  }

  /** Waits to become leader under `lease`, which the leadership owns. */
  static async campaign(connection: Connection, contender: Contender): Promise<Leadership> {
    return new Leadership(connection, contender.lease, await acquire(connection, contender));
  }

  /** Aborted when the leadership is lost: stop at once, somebody else may lead. */
  get lost(): AbortSignal {
    return this.#lease.lost;
  }

  /** Changes the value that all see. Rejects with RpcError "failed-precondition" if the leadership is lost. */
  async proclaim(value: Bytes, { signal }: { readonly signal?: AbortSignal | undefined } = {}): Promise<void> {
    const { key, revision } = this.#entry;
    const { succeeded } = await new Txn(this.#connection)
      .when(compare.createRevision(key, "=", revision))
      .do(op.put(key, value, { lease: this.#lease.id }))
      .commit({ signal });
    if (!succeeded) throw new RpcError("failed-precondition", "election: session expired");
  }

  async resign({ signal }: { readonly signal?: AbortSignal | undefined } = {}): Promise<void> {
    await this.#lease.revoke({ signal }); // the key goes with it
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.resign();
  }
}

/** The leader's key and value; undefined: nobody leads. */
export async function leaderOf(
  connection: Connection,
  name: Bytes,
  { signal }: { readonly signal?: AbortSignal | undefined },
): Promise<KeyValue | undefined> {
  return (await leaderNow(connection, name, signal)).leader;
}

/**
 * Yields the leader, now and after each change of the leader or of its value, until `signal` is aborted. Throws RpcError if no member says who leads
 * now; later outages are waited out.
 */
export async function* observeLeader(
  connection: Connection,
  { name, signal }: { readonly name: Bytes; readonly signal: AbortSignal },
): AsyncGenerator<KeyValue, void, undefined> {
  let hasLooked = false;
  let seenRevision = 0;
  while (!signal.aborted) {
    try {
      const { leader, header } = await leaderNow(connection, name, signal);
      hasLooked = true;
      if (leader !== undefined && leader.modRevision !== seenRevision) {
        seenRevision = leader.modRevision;
        yield leader;
      }
      const key = leader?.key ?? queuePrefix(name);
      await using watcher = new Watcher(connection, key, {
        prefix: leader === undefined,
        startRevision: header.revision + 1,
        signal,
      });
      for await (const { events } of watcher) {
        const last = events.at(-1);
        if (last === undefined) continue;
        if (leader === undefined || last.type === "delete") break;
        seenRevision = last.kv.modRevision;
        yield last.kv;
      }
    } catch (error) {
      if (signal.aborted) return;
      // If what is next was compacted, or nobody answered: look who leads now.
      if (!(error instanceof CompactedError) && !(hasLooked && isOutage(error))) throw error;
    }
  }
}

async function leaderNow(
  connection: Connection,
  name: Bytes,
  signal: AbortSignal | undefined,
): Promise<{ readonly leader: KeyValue | undefined; readonly header: Header }> {
  const request = toRangeRequest(queuePrefix(name), { prefix: true, limit: 1, sortBy: "create", order: "ascend" });
  const { kvs, header } = await range(connection, request, { signal });
  return { leader: kvs[0], header };
}
