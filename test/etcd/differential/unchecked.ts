// Requests that etcd 3.4.23 executes although the user lacks permission. Keelson rejects them, as do the etcd versions
// that fixed these bugs. Running them against 3.4.23 verifies that auth-oracle.ts detects each bug.
import type { Message } from "../../support/wire/messages.ts";
import type { Caller, Operation } from "./operations.ts";
import { call } from "./user-operations.ts";

export interface Unchecked {
  readonly name: string;
  /** The security advisory or etcd release that fixed the bug. */
  readonly why: string;
  readonly operation: Operation;
  readonly refusal: string;
}

/** Ann may read and write the key "a", and write "b". Lease 1 holds the key "c", lease 2 holds none. */
export const BEFORE_UNCHECKED: readonly Operation[] = [
  ...["root", "ann"].map((name) => call("UserAdd", { name, password: "1" })),
  call("UserGrantRole", { user: "root", role: "root" }),
  call("RoleAdd", { name: "r1" }),
  call("RoleGrantPermission", { name: "r1", perm: { permType: 2, key: "a" } }),
  call("RoleGrantPermission", { name: "r1", perm: { permType: 1, key: "b" } }),
  call("UserGrantRole", { user: "ann", role: "r1" }),
  ...[1, 2].map((ID) => call("LeaseGrant", { ID, TTL: 5000 })),
  call("Put", { key: "c", value: "1", lease: 1 }),
  call("AuthEnable", {}),
  ...["root", "ann"].map((name) => call("Authenticate", { name, password: "1" })),
];

const NO_USER = "code 3: etcdserver: user name is empty";
const DENIED = "code 7: etcdserver: permission denied";
const BY_ANN = { by: { user: "ann", token: "latest" } as Caller };
const BY_ROOT = { by: { user: "root", token: "latest" } as Caller };

const CVE_2026_33413 = "CVE-2026-33413: calls without signing in";
const CVE_2026_33343 = "CVE-2026-33343: nested transactions";
const CVE_2026_44283 = "CVE-2026-44283: prev_kv and leases in transactions";

const byNobody = (operation: Operation): Unchecked => ({
  name: `${operation.kind === "call" ? operation.rpc : operation.kind} without signing in`,
  why: CVE_2026_33413,
  operation,
  refusal: NO_USER,
});

const txn = (why: string, name: string, ...success: Message<"RequestOp">[]): Unchecked => ({
  name,
  why,
  operation: { ...call("Txn", { success }), ...BY_ANN },
  refusal: DENIED,
});

export const UNCHECKED: readonly Unchecked[] = [
  ...[
    call("MemberList", {}),
    call("Status", {}),
    call("Alarm", {}),
    call("LeaseGrant", { ID: 3, TTL: 5000 }),
    call("LeaseRevoke", { ID: 2 }),
    call("LeaseKeepAlive", { ID: 2 }),
    call("LeaseTimeToLive", { ID: 2 }),
    call("LeaseLeases", {}),
    call("Txn", {}),
  ].map(byNobody),
  {
    name: "renewal of a lease with another user's key",
    why: CVE_2026_33413,
    operation: { ...call("LeaseKeepAlive", { ID: 1 }), ...BY_ANN },
    refusal: DENIED,
  },
  {
    name: "list of leases with another user's key",
    why: CVE_2026_33413,
    operation: { ...call("LeaseLeases", {}), ...BY_ANN },
    refusal: DENIED,
  },
  {
    name: "another user's key, among those of a lease",
    why: "CVE-2023-32082",
    operation: { ...call("LeaseTimeToLive", { ID: 1, keys: true }), ...BY_ANN },
    refusal: DENIED,
  },
  txn(CVE_2026_33343, "a nested read", { request_txn: { success: [{ request_range: { key: "c" } }] } }),
  txn(CVE_2026_33343, "a nested comparison", { request_txn: { compare: [{ key: "c", target: 0, version: 1 }] } }),
  txn(CVE_2026_33343, "a nested deletion in a branch that isn't taken", {
    request_txn: { failure: [{ request_delete_range: { key: "c" } }] },
  }),
  txn(CVE_2026_44283, "a put that shares a lease with another user's key", { request_put: { key: "a", lease: 1 } }),
  txn(CVE_2026_44283, "a put with prev_kv by a write-only user", { request_put: { key: "b", prev_kv: true } }),
  {
    name: "a compaction",
    why: "etcd 3.5.28 requires the root role; Keelson requires write access to every key",
    operation: { ...call("Compact", { revision: 4 }), ...BY_ANN },
    refusal: DENIED,
  },
  {
    name: "an open-ended watch by a user who may read only its first key",
    why: "GHSA-xg4h-6gfc-h4m8",
    operation: { kind: "watch", request: { create_request: { key: "a", range_end: "\0" } }, ...BY_ANN },
    refusal: DENIED,
  },
  {
    name: "a permission with an empty key range",
    why: "3.4.24 rejects it",
    operation: { ...call("RoleGrantPermission", { name: "r1", perm: { key: "b", range_end: "a" } }), ...BY_ROOT },
    refusal: "code 3: etcdserver: invalid auth management",
  },
];
