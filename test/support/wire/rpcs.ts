// The unary calls that tests make, each with its path, request type and response type.
import type { Answer, Channel } from "./channel.ts";
import type { Message, MessageName } from "./messages.ts";
import { decode, encode } from "./protobuf.ts";

export const RPCS = {
  Range: { path: "/etcdserverpb.KV/Range", request: "RangeRequest", response: "RangeResponse" },
  Put: { path: "/etcdserverpb.KV/Put", request: "PutRequest", response: "PutResponse" },
  DeleteRange: {
    path: "/etcdserverpb.KV/DeleteRange",
    request: "DeleteRangeRequest",
    response: "DeleteRangeResponse",
  },
  Txn: { path: "/etcdserverpb.KV/Txn", request: "TxnRequest", response: "TxnResponse" },
  Compact: { path: "/etcdserverpb.KV/Compact", request: "CompactionRequest", response: "CompactionResponse" },
  LeaseGrant: { path: "/etcdserverpb.Lease/LeaseGrant", request: "LeaseGrantRequest", response: "LeaseGrantResponse" },
  LeaseRevoke: {
    path: "/etcdserverpb.Lease/LeaseRevoke",
    request: "LeaseRevokeRequest",
    response: "LeaseRevokeResponse",
  },
  // A streaming RPC, which behaves like a unary call if the client sends one message and closes the stream.
  LeaseKeepAlive: {
    path: "/etcdserverpb.Lease/LeaseKeepAlive",
    request: "LeaseKeepAliveRequest",
    response: "LeaseKeepAliveResponse",
  },
  LeaseTimeToLive: {
    path: "/etcdserverpb.Lease/LeaseTimeToLive",
    request: "LeaseTimeToLiveRequest",
    response: "LeaseTimeToLiveResponse",
  },
  LeaseLeases: {
    path: "/etcdserverpb.Lease/LeaseLeases",
    request: "LeaseLeasesRequest",
    response: "LeaseLeasesResponse",
  },
  MemberList: {
    path: "/etcdserverpb.Cluster/MemberList",
    request: "MemberListRequest",
    response: "MemberListResponse",
  },
  MemberAdd: { path: "/etcdserverpb.Cluster/MemberAdd", request: "MemberAddRequest", response: "MembersResponse" },
  MemberRemove: {
    path: "/etcdserverpb.Cluster/MemberRemove",
    request: "MemberRemoveRequest",
    response: "MembersResponse",
  },
  MemberPromote: {
    path: "/etcdserverpb.Cluster/MemberPromote",
    request: "MemberPromoteRequest",
    response: "MembersResponse",
  },
  Defragment: {
    path: "/etcdserverpb.Maintenance/Defragment",
    request: "DefragmentRequest",
    response: "DefragmentResponse",
  },
  Status: { path: "/etcdserverpb.Maintenance/Status", request: "StatusRequest", response: "StatusResponse" },
  Alarm: { path: "/etcdserverpb.Maintenance/Alarm", request: "AlarmRequest", response: "AlarmResponse" },
  AuthEnable: { path: "/etcdserverpb.Auth/AuthEnable", request: "AuthEmptyRequest", response: "AuthResponse" },
  AuthDisable: { path: "/etcdserverpb.Auth/AuthDisable", request: "AuthEmptyRequest", response: "AuthResponse" },
  Authenticate: {
    path: "/etcdserverpb.Auth/Authenticate",
    request: "AuthenticateRequest",
    response: "AuthenticateResponse",
  },
  UserAdd: { path: "/etcdserverpb.Auth/UserAdd", request: "AuthUserAddRequest", response: "AuthResponse" },
  UserGet: { path: "/etcdserverpb.Auth/UserGet", request: "AuthNameRequest", response: "AuthUserGetResponse" },
  UserList: { path: "/etcdserverpb.Auth/UserList", request: "AuthEmptyRequest", response: "AuthUserListResponse" },
  UserDelete: { path: "/etcdserverpb.Auth/UserDelete", request: "AuthNameRequest", response: "AuthResponse" },
  UserChangePassword: {
    path: "/etcdserverpb.Auth/UserChangePassword",
    request: "AuthUserChangePasswordRequest",
    response: "AuthResponse",
  },
  UserGrantRole: {
    path: "/etcdserverpb.Auth/UserGrantRole",
    request: "AuthUserGrantRoleRequest",
    response: "AuthResponse",
  },
  UserRevokeRole: {
    path: "/etcdserverpb.Auth/UserRevokeRole",
    request: "AuthUserRevokeRoleRequest",
    response: "AuthResponse",
  },
  RoleAdd: { path: "/etcdserverpb.Auth/RoleAdd", request: "AuthNameRequest", response: "AuthResponse" },
  RoleGet: { path: "/etcdserverpb.Auth/RoleGet", request: "AuthRoleRequest", response: "AuthRoleGetResponse" },
  RoleList: { path: "/etcdserverpb.Auth/RoleList", request: "AuthEmptyRequest", response: "AuthRoleListResponse" },
  RoleDelete: { path: "/etcdserverpb.Auth/RoleDelete", request: "AuthRoleRequest", response: "AuthResponse" },
  RoleGrantPermission: {
    path: "/etcdserverpb.Auth/RoleGrantPermission",
    request: "AuthRoleGrantPermissionRequest",
    response: "AuthResponse",
  },
  RoleRevokePermission: {
    path: "/etcdserverpb.Auth/RoleRevokePermission",
    request: "AuthRoleRevokePermissionRequest",
    response: "AuthResponse",
  },
} as const satisfies Readonly<
  Record<string, { readonly path: string; readonly request: MessageName; readonly response: MessageName }>
>;

export type Rpc = keyof typeof RPCS;
export type RequestOf<R extends Rpc> = Message<(typeof RPCS)[R]["request"]>;
export type ResponseOf<R extends Rpc> = Message<(typeof RPCS)[R]["response"]>;

/** The decoded response or the failure of a call. */
export type RpcAnswer<R extends Rpc> =
  { readonly ok: true; readonly response: ResponseOf<R> } | Extract<Answer, { readonly ok: false }>;

export const WATCH_PATH = "/etcdserverpb.Watch/Watch";

/** Calls one RPC; never rejects. */
export async function callRpc<R extends Rpc>(
  channel: Channel,
  rpc: R,
  request: RequestOf<R>,
  options: { readonly timeoutMs?: number; readonly token?: string | undefined } = {},
): Promise<RpcAnswer<R>> {
  const { path, request: requestName, response: responseName } = RPCS[rpc];
  const answer = await channel.call(path, encode(requestName, request as Message<typeof requestName>), options);
  if (!answer.ok) return answer;
  return { ok: true, response: decode(responseName, answer.bytes) as ResponseOf<R> };
}
