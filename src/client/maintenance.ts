// The RPCs of etcd's Maintenance service.

import { Maintenance, type SnapshotResponse } from "../protocol/etcd/proto/index.ts";
import { abortOnLeave } from "./abort.ts";
import { checkValue, type Identified, idOf, is, signalOf } from "./arguments.ts";
import type { ClusterConnection } from "./connection/cluster-connection.ts";
import type { Cancellable } from "./connection/connection.ts";
import { responsesOf } from "./connection/server-stream.ts";
import { withJsonIds } from "./json-ids.ts";
import { type Header, toHeader } from "./kv/key-value.ts";

/** The status of one member. */
export interface EndpointStatus {
  readonly header: Header;
  /** The version of etcd that the member is compatible with. */
  readonly version: string;
  /** The size of the member's database, in bytes. */
  readonly dbSize: number;
  /** The part of `dbSize` that is in use, in bytes. */
  readonly dbSizeInUse: number;
  /** The member id of the leader, or 0n if this member does not know of a leader. */
  readonly leader: bigint;
  readonly raftTerm: number;
  readonly raftIndex: number;
  readonly raftAppliedIndex: number;
  readonly isLearner: boolean;
  readonly errors: readonly string[];
}

/**
 * Maintenance operations on the member that the client is connected to, available as `client.maintenance`. To target a
 * specific member, create a client with only that endpoint.
 */
export class MaintenanceCalls {
  readonly #connection: ClusterConnection;

  /** @internal */
  constructor(connection: ClusterConnection) {
    this.#connection = connection;
  }

  /**
   * Returns the status of the connected member. This works even if the cluster has no leader.
   * @throws RpcError if the cluster is unavailable or rejects the request.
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
   * Returns a hash of the key-value history up to `revision`. The default, 0, means the current revision. All members
   * of a healthy cluster return the same hash.
   * @throws RpcError if the cluster is unavailable or rejects the request. The code is "out-of-range" if `revision` is
   * compacted or in the future.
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
   * Releases unused space in the connected member's files to the file system. This call has no timeout.
   * @throws RpcError if the cluster is unavailable or rejects the request.
   * @throws IndeterminateError if it is unknown whether the member started to defragment.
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
   * @throws RpcError if the cluster is unavailable or rejects the request. The code is "failed-precondition" if the
   * connected member is not the leader, or `target` is not a voter.
   * @throws IndeterminateError if the transfer may have happened.
   */
  async moveLeader(target: Identified, options: Cancellable = {}): Promise<void> {
    const request = { targetID: idOf("maintenance.moveLeader", "the member", target) };
    const signal = signalOf("maintenance.moveLeader", options);
    await this.#connection.unary(Maintenance.method.moveLeader, request, { kind: "write", signal });
  }

  /**
   * Yields a backup of the member's store, in chunks of the form `{ blob }`. A backup cannot fail over, so it waits at
   * least 6 seconds longer than other calls for an unresponsive member.
   * @throws RpcError if the member rejects the request, or the transfer is interrupted.
   */
  snapshot(options: Cancellable = {}): AsyncGenerator<SnapshotResponse, void, undefined> {
    return abortOnLeave(signalOf("maintenance.snapshot", options), (signal) => this.#snapshot(signal));
  }

  /** Streams the snapshot, and retries once if the auth token is rejected before the first chunk. */
  async *#snapshot(signal: AbortSignal | undefined): AsyncGenerator<SnapshotResponse, void, undefined> {
    let hasBegun = false;
    const token = this.#connection.token();
    try {
      for await (const response of this.#snapshotOnce(signal)) {
        hasBegun = true;
        yield response;
      }
    } catch (error) {
      const wasTokenRejected = this.#connection.discardTokenIfRejected(error, token);
      if (!wasTokenRejected || hasBegun) throw error;
      yield* this.#snapshotOnce(signal); // with a new token
    }
  }

  async *#snapshotOnce(signal: AbortSignal | undefined): AsyncGenerator<SnapshotResponse, void, undefined> {
    const stream = await this.#connection.answers(Maintenance.method.snapshot, {}, { signal, isDownload: true });
    yield* responsesOf(stream, signal);
  }
}
