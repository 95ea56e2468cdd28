// Maintenance calls. Each concerns the member in use; to choose the member, give the client a single endpoint.

import { Maintenance, type SnapshotResponse } from "../protocol/etcd/proto/index.ts";
import { checkValue, type Identified, idOf, is, signalOf } from "./arguments.ts";
import type { Cancellable, Connection } from "./connection/connection.ts";
import { responsesOf } from "./connection/server-stream.ts";
import { withJsonIds } from "./json-ids.ts";
import { type Header, toHeader } from "./kv/key-value.ts";

/** A member's state. Sizes in bytes. */
export interface EndpointStatus {
  readonly header: Header;
  /** The version of etcd that the member is compatible with. */
  readonly version: string;
  readonly dbSize: number;
  readonly dbSizeInUse: number;
  /** 0n if the member knows no leader. */
  readonly leader: bigint;
  readonly raftTerm: number;
  readonly raftIndex: number;
  readonly raftAppliedIndex: number;
  readonly isLearner: boolean;
  readonly errors: readonly string[];
}

/** `client.maintenance`. */
export class MaintenanceCalls {
  readonly #connection: Connection;

  /** @internal */
  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /**
   * The state of the member in use. It needs no leader.
   * @throws RpcError in an outage, or after a refusal.
   */
  async status(options: Cancellable = {}): Promise<EndpointStatus> {
    const signal = signalOf("maintenance.status", options);
    const status = await this.#connection.unary(Maintenance.method.status, {}, { kind: "read", signal });
    return withJsonIds({
      header: toHeader(status.header),
      version: status.version,
      dbSize: Number(status.dbSize),
      dbSizeInUse: Number(status.dbSizeInUse),
      leader: status.leader,
      raftTerm: Number(status.raftTerm),
      raftIndex: Number(status.raftIndex),
      raftAppliedIndex: Number(status.raftAppliedIndex),
      isLearner: status.isLearner,
      errors: status.errors,
    });
  }

  /**
   * A hash of the history up to `revision` (0: the current one). It is equal on all members of a healthy cluster.
   * @throws RpcError in an outage, or after a refusal: "out-of-range" if `revision` is compacted or in the future.
   */
  async hashKv(
    revision = 0,
    options: Cancellable = {},
  ): Promise<{ readonly hash: number; readonly compactRevision: number }> {
    checkValue("maintenance.hashKv", "the revision", revision, is.integer);
    const signal = signalOf("maintenance.hashKv", options);
    const request = { revision: BigInt(revision) };
    const { hash, compactRevision } = await this.#connection.unary(Maintenance.method.hashKV, request, {
      kind: "read",
      signal,
    });
    return { hash, compactRevision: Number(compactRevision) };
  }

  /**
   * Returns unused space in the member's files to the file system. It has no timeout.
   * @throws RpcError in an outage, or after a refusal.
   * @throws IndeterminateError if the member may have begun.
   */
  async defragment(options: Cancellable = {}): Promise<void> {
    const signal = signalOf("maintenance.defragment", options);
    await this.#connection.unary(
      Maintenance.method.defragment,
      {},
      { kind: "write", signal, timeoutMs: Number.POSITIVE_INFINITY },
    );
  }

  /**
   * Transfers leadership to `target`.
   * @throws RpcError in an outage, or after a refusal: "failed-precondition" if the member in use doesn't lead, or
   * `target` is no voter.
   * @throws IndeterminateError if the transfer may have happened.
   */
  async moveLeader(target: Identified, options: Cancellable = {}): Promise<void> {
    const request = { targetID: idOf("maintenance.moveLeader", "the member", target) };
    const signal = signalOf("maintenance.moveLeader", options);
    await this.#connection.unary(Maintenance.method.moveLeader, request, { kind: "write", signal });
  }

  /**
   * Yields a backup of the member's store in chunks.
   * @throws RpcError if the backup is refused or incomplete.
   */
  snapshot(options: Cancellable = {}): AsyncGenerator<SnapshotResponse, void, undefined> {
    return this.#snapshot(signalOf("maintenance.snapshot", options));
  }

  async *#snapshot(signal: AbortSignal | undefined): AsyncGenerator<SnapshotResponse, void, undefined> {
    let hasBegun = false;
    const token = this.#connection.token();
    try {
      for await (const response of this.#snapshotOnce(signal)) {
        hasBegun = true;
        yield response;
      }
    } catch (error) {
      if (!this.#connection.refusesToken(error, token) || hasBegun) throw error;
      yield* this.#snapshotOnce(signal); // with a new token
    }
  }

  async *#snapshotOnce(signal: AbortSignal | undefined): AsyncGenerator<SnapshotResponse, void, undefined> {
    const stream = await this.#connection.answers(Maintenance.method.snapshot, {}, { signal });
    yield* responsesOf(stream, signal);
  }
}
