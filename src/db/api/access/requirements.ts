// What a caller needs once authentication is on: one table for all calls. A method without an entry doesn't compile.
import type { DescService } from "@bufbuild/protobuf";
import {
  Auth,
  Cluster,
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
  /** To be signed in. Whether the user may read or write these keys is decided where that happens: see Call.principal. */
  | "user"
  /**
   * To be signed in, or to have a valid certificate, even if it names no user. As in etcd, the health checks and monitoring of a cluster can use any
   * certificate.
   */
  | "user or certificate"
  /** The role root. */
  | "root"
  /** The role root, by what this member knows if there is no majority: the call concerns only this member, and may have to save its data. */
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
  // Each watcher is checked when it is created, and its client is told why.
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
    // Reading them; changing them needs root.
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
    // Tells a client whether it has to sign in.
    authStatus: "nothing",
    authenticate: "nothing",
    userAdd: "root",
    // Everybody may see the own user, and the roles that it has.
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
