// Requests for every RPC, and who may make them. This is the test's oracle: it follows docs/operate/security.md
// and docs/reference/etcd-compatibility.md, and shares nothing with the product's own table. A request names no secret,
// so a response that echoes the request reveals none.
import { create, type DescMethod, type DescService, type Message, type MessageInitShape } from "@bufbuild/protobuf";
import * as proto from "../../../../src/protocol/etcd/proto/index.ts";
import { ALL_DATA, DELETED_USER, ELECTION, KNOWN_KEY, LEASE, LOCK, SPARE, type Targets } from "./history.ts";
import { DATA_KINDS, type DataKind } from "./secrets.ts";

/**
 * The credentials that a request needs, in ascending order. "permission": the role root, or a permission for the keys.
 */
export const LEVELS = ["nothing", "certificate", "user", "permission"] as const;
export type Level = (typeof LEVELS)[number];

export interface Expectation {
  readonly needs: Level;
  /** The member may authorize the request with its local users and roles, which may be stale. */
  readonly isLocal?: true;
  /** The kinds of secrets that the response to root contains. */
  readonly shows?: readonly DataKind[];
  /** Every user gets a response, but it contains the secrets only at the level "permission". */
  readonly isFiltered?: true;
  /** The request changes the cluster if it is accepted. */
  readonly changes?: true;
  /** The request fails even for root. */
  readonly fails?: true;
  /**
   * For a stream that the member never ends: the caller reads the first message, or until the newest secret arrives.
   */
  readonly readsUntil?: "first message" | "newest secret";
}

export interface RpcRequest extends Expectation {
  readonly name: string;
  readonly method: DescMethod;
  readonly message: Message;
  readonly headers: Readonly<Record<string, string>>;
}

/** With this header, a follower passes MoveLeader on to the leader. */
export const FORWARD = { "keelson-forward": "1" };

/** Every RPC of proto/. */
export const RPCS: readonly DescMethod[] = Object.values(proto).flatMap((value) =>
  "kind" in value && value.kind === "service" ? (value as DescService).methods : [],
);

/** Returns all requests, ordered so that no request removes the target of a later one. */
export function rpcRequests(targets: Targets): readonly RpcRequest[] {
  return [
    ...reads(),
    ...recipes(targets),
    ...leases(),
    ...writes(),
    ...maintenance(targets),
    ...members(targets),
    ...users(),
    ...authentication(),
  ];
}

const { Auth, Cluster, Counters, Election, Health, KV, Lease, Lock, Maintenance, Tokens, Watch } = proto;
const needs = "permission";
const CHANGE: Expectation = { needs, changes: true };

function reads(): readonly RpcRequest[] {
  const read: Expectation = { needs, shows: ["key", "value", "leased key", "election value"] };
  const local: Expectation = { ...read, isLocal: true };
  const serializable = { ...ALL_DATA, serializable: true };
  const range = (value: typeof ALL_DATA) => ({ request: { case: "requestRange", value } as const });
  const nested = { request: { case: "requestTxn" as const, value: { success: [range(ALL_DATA)] } } };
  const guess = { ...ALL_DATA, target: proto.Compare_CompareTarget.VALUE };
  const history = { case: "createRequest", value: { ...ALL_DATA, startRevision: 1n, prevKv: true } } as const;
  return [
    request(KV.method.range, ALL_DATA, read),
    request(KV.method.range, serializable, local, "serializable"),
    request(KV.method.range, { ...ALL_DATA, countOnly: true }, { needs }, "count"),
    request(KV.method.rangeStream, ALL_DATA, read),
    request(KV.method.rangeStream, serializable, local, "serializable"),
    request(KV.method.txn, { success: [nested] }, read, "nested read"),
    request(KV.method.txn, { success: [range(serializable)] }, local, "serializable"),
    request(KV.method.txn, { compare: [guess] }, { needs }, "comparison"),
    request(Watch.method.watch, { requestUnion: history }, { ...local, readsUntil: "newest secret" }),
    request(Health.method.check, {}, { needs: "nothing" }),
    request(Health.method.watch, {}, { needs: "nothing", readsUntil: "first message" }),
  ];
}

function recipes({ electionLeader: leader }: Targets): readonly RpcRequest[] {
  const read: Expectation = { needs, shows: ["election value"] };
  return [
    request(Election.method.leader, { name: ELECTION }, read),
    request(Election.method.observe, { name: ELECTION }, { ...read, readsUntil: "newest secret" }),
    request(Election.method.proclaim, { leader, value: Buffer.from("changed") }, CHANGE),
    request(Election.method.resign, { leader }, CHANGE),
    request(Election.method.campaign, { name: LOCK, lease: LEASE }, CHANGE),
    request(Lock.method.unlock, { key: Buffer.from(`${LOCK}/${LEASE.toString(16)}`) }, CHANGE),
    request(Lock.method.lock, { name: LOCK, lease: LEASE }, CHANGE),
  ];
}

function leases(): readonly RpcRequest[] {
  return [
    request(Lease.method.leaseTimeToLive, { ID: LEASE }, { needs: "user", isLocal: true }),
    request(Lease.method.leaseTimeToLive, { ID: LEASE, keys: true }, { needs, shows: ["leased key"] }, "keys"),
    request(Lease.method.leaseLeases, {}, { needs }),
    request(Lease.method.leaseKeepAlive, { ID: LEASE }, { needs, isLocal: true, readsUntil: "first message" }),
    request(Lease.method.leaseGrant, { TTL: 3600n }, { needs: "user", changes: true }),
    request(Lease.method.leaseGrant, { ID: LEASE, TTL: 3600n }, { needs: "user", fails: true }, "existing id"),
    request(Lease.method.leaseRevoke, { ID: LEASE }, CHANGE),
  ];
}

function writes(): readonly RpcRequest[] {
  const put = { key: KNOWN_KEY, ignoreValue: true, prevKv: true };
  const success = [{ request: { case: "requestPut", value: put } as const }];
  return [
    request(KV.method.put, put, { ...CHANGE, shows: ["value"] }),
    request(KV.method.txn, { success }, { ...CHANGE, shows: ["value"] }, "write"),
    request(Counters.method.increment, { key: Buffer.from("counter"), delta: 1n }, CHANGE),
    request(KV.method.deleteRange, { ...ALL_DATA, prevKv: true }, { ...CHANGE, shows: ["key", "value"] }),
    request(KV.method.compact, { revision: 2n }, CHANGE),
  ];
}

function maintenance({ follower }: Targets): readonly RpcRequest[] {
  const { ACTIVATE, DEACTIVATE } = proto.AlarmRequest_AlarmAction;
  const alarm = { memberID: follower, alarm: proto.AlarmType.NOSPACE };
  const local: Expectation = { needs, isLocal: true };
  return [
    request(Maintenance.method.status, {}, { needs: "certificate", isLocal: true }),
    request(Maintenance.method.alarm, {}, { needs: "certificate", isLocal: true }),
    request(Maintenance.method.alarm, { ...alarm, action: ACTIVATE }, CHANGE, "activate"),
    request(Maintenance.method.alarm, { ...alarm, action: DEACTIVATE }, CHANGE, "deactivate"),
    request(Maintenance.method.hash, {}, local),
    request(Maintenance.method.hashKV, {}, local),
    request(Maintenance.method.defragment, {}, local),
    request(Maintenance.method.snapshot, {}, { ...local, shows: DATA_KINDS }),
    request(Maintenance.method.downgrade, { version: "3.4" }, { needs, fails: true }),
    { ...request(Maintenance.method.moveLeader, { targetID: follower }, CHANGE), headers: FORWARD },
  ];
}

function members({ third, unusedPeerUrls: [added, updated] }: Targets): readonly RpcRequest[] {
  const list: Expectation = { needs: "certificate", isLocal: true };
  return [
    request(Cluster.method.memberList, {}, list),
    request(Cluster.method.memberList, { linearizable: true }, list, "linearizable"),
    request(Cluster.method.memberPromote, { ID: third }, CHANGE),
    request(Cluster.method.memberUpdate, { ID: third, peerURLs: [updated] }, CHANGE),
    request(Cluster.method.memberRemove, { ID: third }, CHANGE),
    request(Cluster.method.memberAdd, { peerURLs: [added], isLearner: true }, CHANGE),
  ];
}

function users(): readonly RpcRequest[] {
  return [
    request(Auth.method.userList, {}, { needs, shows: ["user name"] }),
    request(Auth.method.userGet, { name: SPARE }, { needs, shows: ["role name"] }),
    request(Auth.method.roleList, {}, { needs, shows: ["role name"] }),
    request(Auth.method.roleGet, { role: SPARE }, { needs, shows: ["permission"] }),
    request(Auth.method.userAdd, { name: "new", password: "new" }, CHANGE),
    request(Auth.method.userChangePassword, { name: SPARE, password: "new" }, CHANGE),
    request(Auth.method.userGrantRole, { user: SPARE, role: "root" }, CHANGE),
    request(Auth.method.userRevokeRole, { name: SPARE, role: SPARE }, CHANGE),
    request(Auth.method.userDelete, { name: SPARE }, CHANGE),
    request(Auth.method.roleAdd, { name: "new" }, CHANGE),
    request(Auth.method.roleGrantPermission, { name: SPARE, perm: ALL_DATA }, CHANGE),
    request(Auth.method.roleRevokePermission, { role: SPARE, key: KNOWN_KEY }, CHANGE),
    request(Auth.method.roleDelete, { role: SPARE }, CHANGE),
  ];
}

function authentication(): readonly RpcRequest[] {
  const refused: Expectation = { needs: "nothing", fails: true };
  return [
    request(Auth.method.authStatus, {}, { needs: "nothing" }),
    request(Auth.method.authenticate, { name: "root", password: "wrong" }, refused, "wrong password"),
    request(Auth.method.authenticate, DELETED_USER, refused, "deleted user"),
    request(Auth.method.authEnable, {}, { needs }),
    request(Tokens.method.rotateKey, {}, CHANGE),
    request(Auth.method.authDisable, {}, CHANGE),
  ];
}

function request<Method extends DescMethod>(
  method: Method,
  fields: MessageInitShape<Method["input"]>,
  expectation: Expectation,
  variant?: string,
): RpcRequest {
  const name = `${method.parent.name}/${method.name}${variant === undefined ? "" : ` (${variant})`}`;
  return { ...expectation, name, method, message: create(method.input, fields), headers: {} };
}
