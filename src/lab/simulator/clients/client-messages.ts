// The messages between simulated clients and replicas.
import type { LogIndex } from "../../../raft/index.ts";
import type { WriteResult } from "../core/key-value-store.ts";
import type { OperationRequest } from "../faults/decisions.ts";

/** One attempt of one operation; a retry has the same `seq`. */
export interface ClientRequest {
  readonly type: "ClientRequest";
  readonly client: number;
  readonly seq: number;
  readonly attempt: number;
  readonly request: OperationRequest;
}

export type ClientAnswer =
  /**
   * The result of a get. `value` is undefined if the key does not exist, and `index` is the applied index at the time
   * of the read.
   */
  | {
      readonly type: "value";
      readonly value: string | undefined;
      readonly index: LogIndex;
      /** The store's revision; only the database has one. */
      readonly revision?: number;
    }
  /** The result of a write. It is "refused" if a comparison failed or there was nothing to delete. */
  | { readonly type: "written"; readonly result: WriteResult; readonly revision?: number }
  /** The attempt was rejected, and definitely has no effect. `leader` is a hint for the retry. */
  | { readonly type: "refused"; readonly leader: string | undefined };

export interface ClientResponse {
  readonly type: "ClientResponse";
  readonly client: number;
  readonly seq: number;
  readonly attempt: number;
  /** "indeterminate" means that the member stopped waiting for a write, which may or may not be applied. */
  readonly answer: ClientAnswer | { readonly type: "indeterminate" };
}

/** The number that identifies a client's operation in traces. Unique in runs with up to 64 clients. */
export function operationIdOf({ client, seq }: Pick<ClientRequest, "client" | "seq">): number {
  return seq * 64 + client;
}
