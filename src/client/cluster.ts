// Cluster membership: listing, adding, removing, updating and promoting members.

import { Cluster, type Member } from "../protocol/etcd/proto/index.ts";
import { checkOptions, checkValue, type Identified, idOf, is, isOn, itemsOf, signalOf } from "./arguments.ts";
import type { ClusterConnection } from "./connection/cluster-connection.ts";
import type { Cancellable } from "./connection/connection.ts";
import { withJsonIds } from "./json-ids.ts";

/** A member of the cluster. If it was added but has never started, it has an empty name and no client URLs. */
export interface ClusterMember {
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}

/** Lists and changes the members of the cluster. Available as `client.cluster`. */
export class ClusterCalls {
  readonly #connection: ClusterConnection;

  /** @internal */
  constructor(connection: ClusterConnection) {
    this.#connection = connection;
  }

  /**
   * Returns all members, including learners.
   * @throws RpcError if the cluster is unavailable or rejects the request.
   */
  async members(options: Cancellable = {}): Promise<readonly ClusterMember[]> {
    const request = { linearizable: true };
    const call = { kind: "read", signal: signalOf("cluster.members", options) } as const;
    return (await this.#connection.unary(Cluster.method.memberList, request, call)).members.map(memberOf);
  }

  /**
   * Adds a member, and resolves with the new member and the full member list. Start the member's process afterwards.
   * @throws RpcError if the cluster is unavailable or rejects the request. The code is "failed-precondition" if a peer
   * URL is taken, or too few members are started.
   * @throws IndeterminateError if it is unknown whether the write was applied.
   */
  async add(
    peerUrls: string | readonly string[],
    options: {
      /** Add the member as a learner, which does not vote until it is promoted. */
      readonly isLearner?: boolean | undefined;
    } & Cancellable = {},
  ): Promise<{ readonly member: ClusterMember; readonly members: readonly ClusterMember[] }> {
    checkOptions("cluster.add", options, { isLearner: is.flag, signal: is.signal });
    const { isLearner, signal } = options;
    const request = { peerURLs: urlsOf("cluster.add", peerUrls), isLearner: isOn(isLearner) };
    const { member, members } = await this.#connection.unary(Cluster.method.memberAdd, request, {
      kind: "write",
      signal,
    });
    if (member === undefined) throw new TypeError("the MemberAdd response does not include the new member");
    return { member: memberOf(member), members: members.map(memberOf) };
  }

  /**
   * Removes a member, and resolves with the remaining ones.
   * @throws RpcError if the cluster is unavailable or rejects the request. The code is "not-found" if the member is
   * unknown, or "failed-precondition" if too few started members would remain.
   * @throws IndeterminateError if it is unknown whether the write was applied.
   */
  async remove(member: Identified, options: Cancellable = {}): Promise<readonly ClusterMember[]> {
    const request = { ID: idOf("cluster.remove", "the member", member) };
    const call = { kind: "write", signal: signalOf("cluster.remove", options) } as const;
    return (await this.#connection.unary(Cluster.method.memberRemove, request, call)).members.map(memberOf);
  }

  /**
   * Changes a member's peer URLs, and resolves with all members.
   * @throws RpcError if the cluster is unavailable or rejects the request. The code is "not-found" if the member is
   * unknown, or "failed-precondition" if a peer URL is taken.
   * @throws IndeterminateError if it is unknown whether the write was applied.
   */
  async update(
    member: Identified,
    peerUrls: string | readonly string[],
    options: Cancellable = {},
  ): Promise<readonly ClusterMember[]> {
    const request = { ID: idOf("cluster.update", "the member", member), peerURLs: urlsOf("cluster.update", peerUrls) };
    const call = { kind: "write", signal: signalOf("cluster.update", options) } as const;
    return (await this.#connection.unary(Cluster.method.memberUpdate, request, call)).members.map(memberOf);
  }

  /**
   * Makes a learner a voter, and resolves with all members.
   * @throws RpcError if the cluster is unavailable or rejects the request. The code is "not-found" if the member is
   * unknown, or "failed-precondition" if it is not a learner, or hasn't caught up.
   * @throws IndeterminateError if it is unknown whether the write was applied.
   */
  async promote(member: Identified, options: Cancellable = {}): Promise<readonly ClusterMember[]> {
    const request = { ID: idOf("cluster.promote", "the member", member) };
    const call = { kind: "write", signal: signalOf("cluster.promote", options) } as const;
    return (await this.#connection.unary(Cluster.method.memberPromote, request, call)).members.map(memberOf);
  }
}

function urlsOf(method: string, peerUrls: string | readonly string[]): string[] {
  const urls = itemsOf<string>(peerUrls);
  for (const url of urls) checkValue(method, "a peer URL", url, is.text);
  return urls;
}

function memberOf({ ID, name, peerURLs, clientURLs, isLearner }: Member): ClusterMember {
  return withJsonIds({ id: ID, name, peerUrls: peerURLs, clientUrls: clientURLs, isLearner });
}
