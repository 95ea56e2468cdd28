// Calls that concern one member: the one whose endpoint is in use. Give a client a single endpoint to choose it.
import { Maintenance, type SnapshotResponse } from "../protocol/etcd/proto/index.ts";
import { onAbort } from "./abort.ts";
import type { CallOptions, Connection } from "./connection/connection.ts";
import { rpcErrorOf } from "./errors.ts";
import { StreamError } from "./grpc/call-stream.ts";
import { type Header, toHeader } from "./kv/key-value.ts";

/** A member's state. Sizes in bytes. */
export interface EndpointStatus {
  readonly header: Header;
  /** The version of etcd whose contract it keeps. */
  readonly version: string;
  readonly dbSize: number;
  readonly dbSizeInUse: number;
  /** 0n: it knows none. */
  readonly leader: bigint;
  readonly raftTerm: number;
  readonly raftIndex: number;
  readonly raftAppliedIndex: number;
  readonly isLearner: boolean;
  readonly errors: readonly string[];
}

/** Gives the call up. */
type Cancellable = Pick<CallOptions, "signal">;

export class MaintenanceCalls {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  async status({ signal }: Cancellable = {}): Promise<EndpointStatus> {
    const status = await this.#connection.unary(Maintenance.method.status, {}, { kind: "read", signal });
    return {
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
    };
  }

  /** A hash over the keys' history up to `revision`, 0 being now: equal on all members of a sound cluster. */
  async hashKv(
    revision = 0,
    { signal }: Cancellable = {},
  ): Promise<{ readonly hash: number; readonly compactRevision: number }> {
    const request = { revision: BigInt(revision) };
    const { hash, compactRevision } = await this.#connection.unary(Maintenance.method.hashKV, request, {
      kind: "read",
      signal,
    });
    return { hash, compactRevision: Number(compactRevision) };
  }

  /** Gives unused room of the member's files back to the file system. */
  async defragment({ signal }: Cancellable = {}): Promise<void> {
    await this.#connection.unary(
      Maintenance.method.defragment,
      {},
      { kind: "write", signal, timeoutMs: Number.POSITIVE_INFINITY },
    );
  }

  /** Has the member, which must be the leader, hand leadership to another one. */
  async moveLeader(target: bigint, { signal }: Cancellable = {}): Promise<void> {
    await this.#connection.unary(Maintenance.method.moveLeader, { targetID: target }, { kind: "write", signal });
  }

  /** The member's store, in pieces; ends with the last one, or throws RpcError. */
  async *snapshot({ signal }: Cancellable = {}): AsyncGenerator<SnapshotResponse, void, undefined> {
    let hasBegun = false;
    try {
      for await (const response of this.#snapshotOnce(signal)) {
        hasBegun = true;
        yield response;
      }
    } catch (error) {
      if (!this.#connection.refusesToken(error) || hasBegun) throw error;
      yield* this.#snapshotOnce(signal); // with a new token
    }
  }

  async *#snapshotOnce(signal: AbortSignal | undefined): AsyncGenerator<SnapshotResponse, void, undefined> {
    const stream = await this.#connection.answers(Maintenance.method.snapshot, {}, { signal });
    stream.on("error", () => {}); // told by the iteration
    const stopListening = signal && onAbort(signal, () => stream.cancel());
    try {
      for await (const response of stream as AsyncIterable<SnapshotResponse>) yield response;
    } catch (error) {
      throw error instanceof StreamError ? rpcErrorOf(error) : error;
    } finally {
      stopListening?.();
      stream.cancel();
    }
  }
}
