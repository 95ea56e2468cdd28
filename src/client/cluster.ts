// Cluster membership: listing, adding, removing, updating and promoting members.
import { Cluster, type Member } from "../protocol/etcd/proto/index.ts";
import type { Cancellable, Connection } from "./connection/connection.ts";

/** A member that was added but never started has an empty name and no client URLs. */
export interface ClusterMember {
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}

/** `client.cluster`. */
export class ClusterCalls {
  readonly #connection: Connection;

  /** @internal */
  constructor(connection: Connection) {
    this.#connection = connection;
  }

  async members({ signal }: Cancellable = {}): Promise<readonly ClusterMember[]> {
    const request = { linearizable: true };
    const call = { kind: "read", signal } as const;
    return (await this.#connection.unary(Cluster.method.memberList, request, call)).members.map(memberOf);
  }

  /** Adds a member; start it afterwards. A learner has no vote until it is promoted. */
  async add(
    peerUrls: readonly string[],
    { isLearner = false, signal }: { readonly isLearner?: boolean | undefined } & Cancellable = {},
  ): Promise<{ readonly member: ClusterMember; readonly members: readonly ClusterMember[] }> {
    const request = { peerURLs: [...peerUrls], isLearner };
    const { member, members } = await this.#connection.unary(Cluster.method.memberAdd, request, {
      kind: "write",
      signal,
    });
    if (member === undefined) throw new TypeError("the answer to an added member does not name it");
    return { member: memberOf(member), members: members.map(memberOf) };
  }

  async remove(id: bigint, { signal }: Cancellable = {}): Promise<readonly ClusterMember[]> {
    const { members } = await this.#connection.unary(
      Cluster.method.memberRemove,
      { ID: id },
      { kind: "write", signal },
    );
    return members.map(memberOf);
  }

  async update(
    id: bigint,
    peerUrls: readonly string[],
    { signal }: Cancellable = {},
  ): Promise<readonly ClusterMember[]> {
    const request = { ID: id, peerURLs: [...peerUrls] };
    const { members } = await this.#connection.unary(Cluster.method.memberUpdate, request, { kind: "write", signal });
    return members.map(memberOf);
  }

  /** Makes a learner a voter. */
  async promote(id: bigint, { signal }: Cancellable = {}): Promise<readonly ClusterMember[]> {
    const { members } = await this.#connection.unary(
      Cluster.method.memberPromote,
      { ID: id },
      { kind: "write", signal },
    );
    return members.map(memberOf);
  }
}

function memberOf({ ID, name, peerURLs, clientURLs, isLearner }: Member): ClusterMember {
  return { id: ID, name, peerUrls: peerURLs, clientUrls: clientURLs, isLearner };
}
