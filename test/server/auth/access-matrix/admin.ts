// A connection that authenticates as root with a certificate. It sets up the cluster, and reads all state that a call
// could change.
import assert from "node:assert/strict";
import {
  create,
  type DescMethod,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import { Auth, Cluster, KV, Lease, Maintenance } from "../../../../src/protocol/etcd/proto/index.ts";
import { Channel } from "../../../support/wire/channel.ts";

/** Only a member that hangs takes this long. */
export const TIMEOUT_MS = 300_000;

export function grpcPath({ parent, name }: DescMethod): string {
  return `/${parent.typeName}/${name}`;
}

export type ClusterState = Awaited<ReturnType<Admin["clusterState"]>>;

export class Admin {
  #url: string;
  #channel: Channel | undefined;

  constructor(url: string) {
    this.#url = url;
  }

  /** Throws if the call is refused. A `token` takes precedence over root's certificate. */
  async call<Method extends DescMethod>(
    method: Method,
    fields: MessageInitShape<Method["input"]>,
    token?: string,
  ): Promise<MessageShape<Method["output"]>> {
    if (this.#channel?.isOpen !== true) this.#channel = await Channel.connect(this.#url);
    const bytes = toBinary(method.input, create(method.input, fields));
    const answer = await this.#channel.call(grpcPath(method), bytes, { token, timeoutMs: TIMEOUT_MS });
    if (!answer.ok) assert.fail(`${method.name} at ${this.#url} failed: ${answer.message}`);
    return fromBinary<Method["output"]>(method.output, answer.bytes);
  }

  /** The cluster's state. The revisions of the store and of the users grow with every change of either. */
  async clusterState() {
    const { header } = await this.call(KV.method.range, { key: Buffer.from("any") });
    const { members } = await this.call(Cluster.method.memberList, { linearizable: true });
    const { enabled, authRevision } = await this.call(Auth.method.authStatus, {});
    const { leader, raftTerm } = await this.call(Maintenance.method.status, {});
    return {
      revision: header?.revision,
      compactRevision: (await this.call(Maintenance.method.hashKV, {})).compactRevision,
      users: { enabled, authRevision },
      members: members.map(({ ID, peerURLs }) => `${ID} ${peerURLs}`),
      learners: members.filter(({ isLearner }) => isLearner).map(({ ID }) => ID),
      leader: { leader, raftTerm },
      alarms: (await this.call(Maintenance.method.alarm, {})).alarms,
      leases: (await this.call(Lease.method.leaseLeases, {})).leases,
    };
  }

  /** Uses another member from now on. */
  moveTo(url: string): void {
    this.close();
    this.#url = url;
  }

  close(): void {
    this.#channel?.close();
  }
}
