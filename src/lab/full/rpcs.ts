// Lists every RPC of the API with the simulated process that calls it and the user that it requires. A missing entry is
// a compile error, and a test compares the listed callers with the calls that members served. The unauthorized-call
// workload uses the required users as an independent specification.
import type { DescMethod, DescService } from "@bufbuild/protobuf";
import {
  Auth,
  Cluster,
  Counters,
  Election,
  Health,
  KV,
  Lease,
  Lock,
  Maintenance,
  Tokens,
  Watch,
} from "../../protocol/etcd/proto/index.ts";

export interface Rpc {
  readonly method: DescMethod;
  /** "test" runs the phases, the operator and the replacements. */
  readonly caller: "app" | "admin" | "test";
  readonly needs: "nothing" | "user" | "root";
}

type Entry = readonly [Rpc["caller"], Rpc["needs"]];

export const RPCS: readonly Rpc[] = [
  ...rpcsOf(KV, {
    range: ["app", "user"],
    rangeStream: ["admin", "user"],
    put: ["app", "user"],
    deleteRange: ["app", "user"],
    txn: ["app", "user"],
    compact: ["test", "user"],
  }),
  ...rpcsOf(Counters, { increment: ["app", "user"] }),
  // A member rejects individual watchers, not the whole stream.
  ...rpcsOf(Watch, { watch: ["app", "nothing"] }),
  ...rpcsOf(Lease, {
    leaseGrant: ["app", "user"],
    leaseRevoke: ["app", "user"],
    leaseKeepAlive: ["app", "user"],
    leaseTimeToLive: ["admin", "user"],
    leaseLeases: ["admin", "user"],
  }),
  ...rpcsOf(Cluster, {
    memberAdd: ["test", "root"],
    memberRemove: ["test", "root"],
    memberUpdate: ["admin", "root"],
    memberList: ["admin", "user"],
    memberPromote: ["test", "root"],
  }),
  ...rpcsOf(Maintenance, {
    alarm: ["admin", "user"],
    status: ["admin", "user"],
    defragment: ["admin", "root"],
    hash: ["admin", "root"],
    hashKV: ["admin", "root"],
    snapshot: ["admin", "root"],
    moveLeader: ["test", "root"],
    downgrade: ["admin", "root"],
  }),
  ...rpcsOf(Auth, {
    authEnable: ["test", "root"],
    authDisable: ["test", "root"],
    authStatus: ["admin", "nothing"],
    authenticate: ["app", "nothing"],
    userAdd: ["admin", "root"],
    // Users may read their own user and roles, but the unauthorized-call workload requests neither.
    userGet: ["admin", "root"],
    roleGet: ["admin", "root"],
    userList: ["admin", "root"],
    userDelete: ["admin", "root"],
    userChangePassword: ["admin", "root"],
    userGrantRole: ["admin", "root"],
    userRevokeRole: ["admin", "root"],
    roleAdd: ["admin", "root"],
    roleList: ["admin", "root"],
    roleDelete: ["admin", "root"],
    roleGrantPermission: ["admin", "root"],
    roleRevokePermission: ["admin", "root"],
  }),
  ...rpcsOf(Tokens, { rotateKey: ["test", "root"] }),
  ...rpcsOf(Lock, { lock: ["admin", "user"], unlock: ["admin", "user"] }),
  ...rpcsOf(Election, {
    campaign: ["admin", "user"],
    proclaim: ["admin", "user"],
    leader: ["admin", "user"],
    observe: ["admin", "user"],
    resign: ["admin", "user"],
  }),
  ...rpcsOf(Health, { check: ["admin", "nothing"], watch: ["admin", "nothing"] }),
];

function rpcsOf<Service extends DescService>(service: Service, entries: Record<keyof Service["method"], Entry>): Rpc[] {
  return service.methods.map((method) => {
    const [caller, needs] = entries[method.localName as keyof Service["method"]];
    return { method, caller, needs };
  });
}
