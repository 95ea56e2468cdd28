// The messages of etcd's API as tables, with the name, number and kind of each field. They state the contract
// independently of the server's .proto files, so that a mistake there can't hide in both.

/**
 * A field's wire type. Enums are numbers, so that a test can send an undefined value. Other kinds name a message's
 * table.
 */
type Scalar = "int64" | "uint64" | "uint32" | "bool" | "bytes" | "string" | "enum";
/** Number and kind; "repeated" fields are lists. */
type Field = readonly [number, string] | readonly [number, string, "repeated"];

const SCHEMAS = {
  ResponseHeader: {
    cluster_id: [1, "uint64"],
    member_id: [2, "uint64"],
    revision: [3, "int64"],
    raft_term: [4, "uint64"],
  },
  KeyValue: {
    key: [1, "bytes"],
    create_revision: [2, "int64"],
    mod_revision: [3, "int64"],
    version: [4, "int64"],
    value: [5, "bytes"],
    lease: [6, "int64"],
  },
  Event: { type: [1, "enum"], kv: [2, "KeyValue"], prev_kv: [3, "KeyValue"] },
  RangeRequest: {
    key: [1, "bytes"],
    range_end: [2, "bytes"],
    limit: [3, "int64"],
    revision: [4, "int64"],
    sort_order: [5, "enum"],
    sort_target: [6, "enum"],
    serializable: [7, "bool"],
    keys_only: [8, "bool"],
    count_only: [9, "bool"],
    min_mod_revision: [10, "int64"],
    max_mod_revision: [11, "int64"],
    min_create_revision: [12, "int64"],
    max_create_revision: [13, "int64"],
  },
  RangeResponse: {
    header: [1, "ResponseHeader"],
    kvs: [2, "KeyValue", "repeated"],
    more: [3, "bool"],
    count: [4, "int64"],
  },
  PutRequest: {
    key: [1, "bytes"],
    value: [2, "bytes"],
    lease: [3, "int64"],
    prev_kv: [4, "bool"],
    ignore_value: [5, "bool"],
    ignore_lease: [6, "bool"],
  },
  PutResponse: { header: [1, "ResponseHeader"], prev_kv: [2, "KeyValue"] },
  DeleteRangeRequest: { key: [1, "bytes"], range_end: [2, "bytes"], prev_kv: [3, "bool"] },
  DeleteRangeResponse: {
    header: [1, "ResponseHeader"],
    deleted: [2, "int64"],
    prev_kvs: [3, "KeyValue", "repeated"],
  },
  RequestOp: {
    request_range: [1, "RangeRequest"],
    request_put: [2, "PutRequest"],
    request_delete_range: [3, "DeleteRangeRequest"],
    request_txn: [4, "TxnRequest"],
  },
  ResponseOp: {
    response_range: [1, "RangeResponse"],
    response_put: [2, "PutResponse"],
    response_delete_range: [3, "DeleteRangeResponse"],
    response_txn: [4, "TxnResponse"],
  },
  Compare: {
    result: [1, "enum"],
    target: [2, "enum"],
    key: [3, "bytes"],
    version: [4, "int64"],
    create_revision: [5, "int64"],
    mod_revision: [6, "int64"],
    value: [7, "bytes"],
    lease: [8, "int64"],
    range_end: [64, "bytes"],
  },
  TxnRequest: {
    compare: [1, "Compare", "repeated"],
    success: [2, "RequestOp", "repeated"],
    failure: [3, "RequestOp", "repeated"],
  },
  TxnResponse: { header: [1, "ResponseHeader"], succeeded: [2, "bool"], responses: [3, "ResponseOp", "repeated"] },
  CompactionRequest: { revision: [1, "int64"], physical: [2, "bool"] },
  CompactionResponse: { header: [1, "ResponseHeader"] },
  WatchRequest: {
    create_request: [1, "WatchCreateRequest"],
    cancel_request: [2, "WatchCancelRequest"],
    progress_request: [3, "WatchProgressRequest"],
  },
  WatchCreateRequest: {
    key: [1, "bytes"],
    range_end: [2, "bytes"],
    start_revision: [3, "int64"],
    progress_notify: [4, "bool"],
    filters: [5, "enum", "repeated"],
    prev_kv: [6, "bool"],
    watch_id: [7, "int64"],
    fragment: [8, "bool"],
  },
  WatchCancelRequest: { watch_id: [1, "int64"] },
  WatchProgressRequest: {},
  WatchResponse: {
    header: [1, "ResponseHeader"],
    watch_id: [2, "int64"],
    created: [3, "bool"],
    canceled: [4, "bool"],
    compact_revision: [5, "int64"],
    cancel_reason: [6, "string"],
    fragment: [7, "bool"],
    events: [11, "Event", "repeated"],
  },
  LeaseGrantRequest: { TTL: [1, "int64"], ID: [2, "int64"] },
  LeaseGrantResponse: { header: [1, "ResponseHeader"], ID: [2, "int64"], TTL: [3, "int64"], error: [4, "string"] },
  LeaseRevokeRequest: { ID: [1, "int64"] },
  LeaseRevokeResponse: { header: [1, "ResponseHeader"] },
  LeaseKeepAliveRequest: { ID: [1, "int64"] },
  LeaseKeepAliveResponse: { header: [1, "ResponseHeader"], ID: [2, "int64"], TTL: [3, "int64"] },
  LeaseTimeToLiveRequest: { ID: [1, "int64"], keys: [2, "bool"] },
  LeaseTimeToLiveResponse: {
    header: [1, "ResponseHeader"],
    ID: [2, "int64"],
    TTL: [3, "int64"],
    grantedTTL: [4, "int64"],
    keys: [5, "bytes", "repeated"],
  },
  LeaseLeasesRequest: {},
  LeaseLeasesResponse: { header: [1, "ResponseHeader"], leases: [2, "LeaseStatus", "repeated"] },
  LeaseStatus: { ID: [1, "int64"] },
  StatusRequest: {},
  StatusResponse: {
    header: [1, "ResponseHeader"],
    version: [2, "string"],
    dbSize: [3, "int64"],
    leader: [4, "uint64"],
    raftIndex: [5, "uint64"],
    raftTerm: [6, "uint64"],
    raftAppliedIndex: [7, "uint64"],
    errors: [8, "string", "repeated"],
    dbSizeInUse: [9, "int64"],
    isLearner: [10, "bool"],
  },
  DefragmentRequest: {},
  DefragmentResponse: { header: [1, "ResponseHeader"] },
  Member: {
    ID: [1, "uint64"],
    name: [2, "string"],
    peerURLs: [3, "string", "repeated"],
    clientURLs: [4, "string", "repeated"],
    isLearner: [5, "bool"],
  },
  MemberListRequest: { linearizable: [1, "bool"] },
  MemberAddRequest: { peerURLs: [1, "string", "repeated"], isLearner: [2, "bool"] },
  MemberRemoveRequest: { ID: [1, "uint64"] },
  MemberPromoteRequest: { ID: [1, "uint64"] },
  AlarmRequest: { action: [1, "enum"], memberID: [2, "uint64"], alarm: [3, "enum"] },
  AlarmResponse: { header: [1, "ResponseHeader"], alarms: [2, "AlarmMember", "repeated"] },
  AlarmMember: { memberID: [1, "uint64"], alarm: [2, "enum"] },
  AuthenticateRequest: { name: [1, "string"], password: [2, "string"] },
  AuthenticateResponse: { header: [1, "ResponseHeader"], token: [2, "string"] },
  AuthUserAddRequest: { name: [1, "string"], password: [2, "string"], options: [3, "UserAddOptions"] },
  UserAddOptions: { no_password: [1, "bool"] },
  AuthUserChangePasswordRequest: { name: [1, "string"], password: [2, "string"] },
  AuthUserGrantRoleRequest: { user: [1, "string"], role: [2, "string"] },
  AuthUserRevokeRoleRequest: { name: [1, "string"], role: [2, "string"] },
  AuthUserGetResponse: { header: [1, "ResponseHeader"], roles: [2, "string", "repeated"] },
  AuthUserListResponse: { header: [1, "ResponseHeader"], users: [2, "string", "repeated"] },
  AuthRoleRequest: { role: [1, "string"] },
  AuthRoleGetResponse: { header: [1, "ResponseHeader"], perm: [2, "Permission", "repeated"] },
  AuthRoleListResponse: { header: [1, "ResponseHeader"], roles: [2, "string", "repeated"] },
  AuthRoleGrantPermissionRequest: { name: [1, "string"], perm: [2, "Permission"] },
  AuthRoleRevokePermissionRequest: { role: [1, "string"], key: [2, "bytes"], range_end: [3, "bytes"] },
  Permission: { permType: [1, "enum"], key: [2, "bytes"], range_end: [3, "bytes"] },
  // Shared by several Auth requests and most Auth responses, which have identical fields.
  AuthEmptyRequest: {},
  AuthNameRequest: { name: [1, "string"] },
  AuthResponse: { header: [1, "ResponseHeader"] },
  // The response to MemberAdd, MemberRemove and MemberPromote. Only the header is declared.
  MembersResponse: { header: [1, "ResponseHeader"] },
  MemberListResponse: { header: [1, "ResponseHeader"], members: [2, "Member", "repeated"] },
} as const satisfies Readonly<Record<string, Readonly<Record<string, Field>>>>;

type Schemas = typeof SCHEMAS;
export type MessageName = keyof Schemas;
/** Numbers that don't fit a double exactly are bigints. */
export type Integer = number | bigint;

type ValueOf<Kind> = Kind extends "bytes" | "string"
  ? string
  : Kind extends "int64" | "uint64"
    ? Integer
    : Kind extends "enum" | "uint32"
      ? number
      : Kind extends "bool"
        ? boolean
        : Kind extends MessageName
          ? Message<Kind>
          : never;
type TypeOf<F> = F extends readonly [number, infer Kind, "repeated"]
  ? readonly ValueOf<Kind>[]
  : F extends readonly [number, infer Kind]
    ? ValueOf<Kind>
    : never;

/**
 * A message with only the fields that are on the wire. Bytes are represented as latin1 strings, so that they can be
 * written as literals and printed.
 */
export type Message<Name extends MessageName> = { readonly [F in keyof Schemas[Name]]?: TypeOf<Schemas[Name][F]> };

/** A message whose type is not known in advance. */
export type AnyMessage = { readonly [field: string]: AnyValue };
export type AnyValue = string | Integer | boolean | AnyMessage | readonly AnyValue[];

/** The fields of a message by name, without their types. */
export function fieldsOf(name: string): Readonly<Record<string, Field>> {
  const schema: Readonly<Record<string, Field>> | undefined = Object.hasOwn(SCHEMAS, name)
    ? SCHEMAS[name as MessageName]
    : undefined;
  if (schema === undefined) throw new RangeError(`no message ${name}`);
  return schema;
}

const SCALARS: readonly string[] = ["int64", "uint64", "uint32", "bool", "bytes", "string", "enum"] satisfies Scalar[];

/** Whether a field's kind is the name of a message. */
export function isMessage(kind: string): boolean {
  return !SCALARS.includes(kind);
}
