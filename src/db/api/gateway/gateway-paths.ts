// The HTTP paths of the JSON gateway and their methods. RangeStream, Increment and the health service are available
// over gRPC only.

const ROOT = "/v3";

const PATHS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "etcdserverpb.KV": {
    "/kv/range": "Range",
    "/kv/put": "Put",
    "/kv/deleterange": "DeleteRange",
    "/kv/txn": "Txn",
    "/kv/compaction": "Compact",
  },
  "etcdserverpb.Watch": { "/watch": "Watch" },
  "etcdserverpb.Lease": {
    "/lease/grant": "LeaseGrant",
    "/lease/revoke": "LeaseRevoke",
    "/kv/lease/revoke": "LeaseRevoke",
    "/lease/keepalive": "LeaseKeepAlive",
    "/lease/timetolive": "LeaseTimeToLive",
    "/kv/lease/timetolive": "LeaseTimeToLive",
    "/lease/leases": "LeaseLeases",
    "/kv/lease/leases": "LeaseLeases",
  },
  "etcdserverpb.Cluster": {
    "/cluster/member/add": "MemberAdd",
    "/cluster/member/remove": "MemberRemove",
    "/cluster/member/update": "MemberUpdate",
    "/cluster/member/list": "MemberList",
    "/cluster/member/promote": "MemberPromote",
  },
  "etcdserverpb.Maintenance": {
    "/maintenance/alarm": "Alarm",
    "/maintenance/status": "Status",
    "/maintenance/defragment": "Defragment",
    "/maintenance/hash": "Hash",
    "/maintenance/hashkv": "HashKV",
    "/maintenance/snapshot": "Snapshot",
    "/maintenance/transfer-leadership": "MoveLeader",
    "/maintenance/downgrade": "Downgrade",
  },
  "etcdserverpb.Auth": {
    "/auth/enable": "AuthEnable",
    "/auth/disable": "AuthDisable",
    "/auth/status": "AuthStatus",
    "/auth/authenticate": "Authenticate",
    "/auth/user/add": "UserAdd",
    "/auth/user/get": "UserGet",
    "/auth/user/list": "UserList",
    "/auth/user/delete": "UserDelete",
    "/auth/user/changepw": "UserChangePassword",
    "/auth/user/grant": "UserGrantRole",
    "/auth/user/revoke": "UserRevokeRole",
    "/auth/role/add": "RoleAdd",
    "/auth/role/get": "RoleGet",
    "/auth/role/list": "RoleList",
    "/auth/role/delete": "RoleDelete",
    "/auth/role/grant": "RoleGrantPermission",
    "/auth/role/revoke": "RoleRevokePermission",
  },
  "keelsonpb.Tokens": { "/auth/rotate-token-key": "RotateKey" },
  "v3lockpb.Lock": { "/lock/lock": "Lock", "/lock/unlock": "Unlock" },
  "v3electionpb.Election": {
    "/election/campaign": "Campaign",
    "/election/proclaim": "Proclaim",
    "/election/leader": "Leader",
    "/election/observe": "Observe",
    "/election/resign": "Resign",
  },
};

/** Maps HTTP paths such as "/v3/kv/put" to gRPC paths such as "/etcdserverpb.KV/Put". */
export const GATEWAY_PATHS: ReadonlyMap<string, string> = new Map(
  Object.entries(PATHS).flatMap(([service, paths]) =>
    Object.entries(paths).map(([path, method]) => [ROOT + path, `/${service}/${method}`] as const),
  ),
);

/** Older clients use "/v3beta/kv/put". etcd still accepts that prefix. */
export const GATEWAY_PREFIXES: readonly string[] = [ROOT, "/v3beta"];

/**
 * Returns the URL's path with the prefix normalized to "/v3", or undefined if it is not a gateway path. The URL may be
 * absolute (RFC 9112 §3.2.2).
 */
export function gatewayPathOf(url: string): string | undefined {
  const path = url.replace(/^https?:\/\/[^/?]*/i, "").replace(/\?.*$/s, "");
  const prefix = GATEWAY_PREFIXES.find((known) => path.startsWith(`${known}/`));
  return prefix === undefined ? undefined : ROOT + path.slice(prefix.length);
}
