// The authorization requirement of every method, in one table. A method without an entry doesn't compile.
import type { DescService } from "@bufbuild/protobuf";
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
} from "../../../protocol/etcd/proto/index.ts";
import type { BoundMethod } from "../service.ts";

export type AuthRequirement =
  | "nothing"
  /** A signed-in user. Permissions for keys are checked where they are read or written: see Call.principal. */
  | "user"
  /**
   * A signed-in user, or any valid certificate, even one that names no user. As in etcd, health checks and monitoring
   * can use any certificate.
   */
  | "user or certificate"
  /** The role root. */
  | "root"
  /**
   * The role root; without a majority, by this member's own state. The call concerns only this member, and may be
   * needed to rescue its data.
   */
  | "root of this member";

type Requirements<Service extends DescService> = { readonly [Method in keyof Service["method"]]: AuthRequirement };

type Entry = readonly [path: string, requirement: AuthRequirement | undefined];

const TABLE: readonly Entry[] = [
  ...entriesOf(KV, {
    range: "user",
    rangeStream: "user",
    put: "user",
    deleteRange: "user",
    txn: "user",
    compact: "user",
  }),
  ...entriesOf(Counters, { increment: "user" }),
  // Each watcher is checked when it is created, and a refusal is a response on the stream.
  ...entriesOf(Watch, { watch: "nothing" }),
  ...entriesOf(Lease, {
    leaseGrant: "user",
    leaseRevoke: "user",
    leaseKeepAlive: "user",
    leaseTimeToLive: "user",
    leaseLeases: "user",
  }),
  ...entriesOf(Cluster, {
    memberAdd: "root",
    memberRemove: "root",
    memberUpdate: "root",
    memberList: "user or certificate",
    memberPromote: "root",
  }),
  ...entriesOf(Maintenance, {
    // For reading alarms; changing them needs root.
    alarm: "user or certificate",
    status: "user or certificate",
    defragment: "root of this member",
    hash: "root of this member",
    hashKV: "root of this member",
    snapshot: "root of this member",
    moveLeader: "root",
    downgrade: "root",
  }),
  ...entriesOf(Auth, {
    authEnable: "root",
    authDisable: "root",
    // Lets a client find out whether it must sign in.
    authStatus: "nothing",
    authenticate: "nothing",
    userAdd: "root",
    // Users may read themselves and their own roles.
    userGet: "user",
    userList: "root",
    userDelete: "root",
    userChangePassword: "root",
    userGrantRole: "root",
    userRevokeRole: "root",
    roleAdd: "root",
    roleGet: "user",
    roleList: "root",
    roleDelete: "root",
    roleGrantPermission: "root",
    roleRevokePermission: "root",
  }),
  ...entriesOf(Tokens, { rotateKey: "root" }),
  ...entriesOf(Lock, { lock: "user", unlock: "user" }),
  ...entriesOf(Election, { campaign: "user", proclaim: "user", leader: "user", observe: "user", resign: "user" }),
  ...entriesOf(Health, { check: "nothing", watch: "nothing" }),
];

const BY_PATH: ReadonlyMap<string, AuthRequirement | undefined> = new Map(TABLE);

/** Undefined: the method is not in the table, and is denied to every caller. */
export function requirementOf({ path }: Pick<BoundMethod, "path">): AuthRequirement | undefined {
  return BY_PATH.get(path);
}

function entriesOf<Service extends DescService>(service: Service, requirements: Requirements<Service>): Entry[] {
  const byName = new Map<string, AuthRequirement>(Object.entries(requirements));
  return service.methods.map(({ name, localName }) => [`/${service.typeName}/${name}`, byName.get(localName)]);
}
