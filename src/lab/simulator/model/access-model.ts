// The model of users, roles and permissions, as functions of an immutable state. It shares only types with db/auth.
import type { AuthChange, AuthRefusal, AuthRole, KeyPermission, Principal, User } from "../../../db/auth/index.ts";
import type { Command, LeaseId, RequestOp } from "../../../db/mvcc/index.ts";
import { coverAll, type ModelRange, order } from "./key-ranges.ts";

const ROOT = "root";
const NO_KEY = new Uint8Array(0);
const EVERY_KEY = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

export interface ModelAccess {
  readonly isEnabled: boolean;
  readonly revision: number;
  readonly tokenKey: Uint8Array;
  readonly users: readonly User[];
  readonly roles: readonly AuthRole[];
}

export const NO_ACCESS_CONTROL: ModelAccess = { isEnabled: false, revision: 1, tokenKey: NO_KEY, users: [], roles: [] };

/** A permission that a request needs. */
export interface RequiredAccess {
  readonly mode: "read" | "write";
  readonly range: ModelRange;
}

/** Returns the reason to deny a request, or undefined if it is authorized. */
export function refusalOf(
  { isEnabled, users, roles }: ModelAccess,
  by: Principal | undefined,
  needs: readonly RequiredAccess[] | "root",
): AuthRefusal | undefined {
  if (!isEnabled || by === "cluster") return undefined;
  if (by === undefined) return "not-signed-in";
  const user = users.find(({ name }) => name === by.name);
  // The maximum `since` marks a client certificate for an unknown user.
  if (user === undefined) return by.since === Number.MAX_SAFE_INTEGER ? "permission-denied" : "principal-stale";
  if (user.since !== by.since) return "principal-stale";
  if (user.roles.includes(ROOT)) return undefined;
  const held = roles.filter(({ name }) => user.roles.includes(name)).flatMap(({ permissions }) => permissions);
  const isMet = ({ mode, range }: RequiredAccess) =>
    coverAll(
      held.filter(({ type }) => type.includes(mode)),
      range,
    );
  return needs !== "root" && needs.every(isMet) ? undefined : "permission-denied";
}

/** The permissions that a request needs, for all its branches. `keysOf` gives the keys of a lease. */
export function permissionsFor(
  request: Command | RequestOp,
  keysOf: (lease: LeaseId) => readonly Uint8Array[],
): RequiredAccess[] {
  const leaseAccess = (lease = 0n) =>
    lease === 0n ? [] : keysOf(lease).map((key): RequiredAccess => ({ mode: "write", range: { key } }));
  switch (request.type) {
    case "range":
      return [{ mode: "read", range: request.request }];
    case "put":
      return [...writeAccess(request.request), ...leaseAccess(request.request.lease)];
    case "increment":
      return writeAccess({ key: request.request.key, prevKv: true });
    case "delete-range":
      return writeAccess(request.request);
    case "txn": {
      const { compare, success, failure } = request.request;
      const compared = compare.map((range): RequiredAccess => ({ mode: "read", range }));
      return [...compared, ...[...success, ...failure].flatMap((op) => permissionsFor(op, keysOf))];
    }
    case "compact":
      return [{ mode: "write", range: EVERY_KEY }];
    case "lease-revoke":
      return leaseAccess(request.id);
    case "lease-grant":
    case "lease-checkpoint":
    case "lease-expire":
      return [];
  }
}

function writeAccess(range: ModelRange & { readonly prevKv?: boolean }): RequiredAccess[] {
  const modes = range.prevKv === true ? (["write", "read"] as const) : (["write"] as const);
  return modes.map((mode) => ({ mode, range }));
}

/** Returns the state after an authorized change, or the reason for rejecting the change. */
export function applyAuthChange(access: ModelAccess, change: AuthChange): ModelAccess | AuthRefusal {
  const { isEnabled, users } = access;
  switch (change.type) {
    case "enable": {
      if (isEnabled) return access;
      const root = users.find(({ name }) => name === ROOT);
      if (root === undefined) return "root-user-missing";
      // As in etcd, this doesn't count as a revision.
      return root.roles.includes(ROOT)
        ? { ...access, isEnabled: true, tokenKey: change.tokenKey }
        : "root-role-missing";
    }
    case "disable":
      return isEnabled ? withNextRevision(access, { isEnabled: false, tokenKey: NO_KEY }) : access;
    case "token-key":
      return isEnabled && access.tokenKey.length === 0 ? { ...access, tokenKey: change.tokenKey } : access;
    case "rotate-token-key": {
      const signedOut = users.map((user) => ({ ...user, since: access.revision + 1 }));
      return isEnabled ? withNextRevision(access, { tokenKey: change.tokenKey, users: signedOut }) : "not-enabled";
    }
    default:
      return "user" in change ? applyUserChange(access, change) : applyRoleChange(access, change);
  }
}

type UserChange = Extract<AuthChange, { readonly user: string }>;
type RoleChange = Exclude<Extract<AuthChange, { readonly role: string }>, UserChange>;

function applyUserChange(access: ModelAccess, change: UserChange): ModelAccess | AuthRefusal {
  const { user: name } = change;
  const user = access.users.find((each) => each.name === name);
  const withUser = (next: User | undefined) =>
    withNextRevision(access, { users: replaceByName(access.users, name, next) });
  const since = access.revision + 1;
  if (change.type === "user-add") {
    return user === undefined ? withUser({ name, roles: [], passwordHash: change.passwordHash, since }) : "user-exists";
  }
  if (user === undefined) return "user-not-found";
  const isNeeded = access.isEnabled && name === ROOT;
  switch (change.type) {
    case "user-delete":
      return isNeeded ? "root-is-needed" : withUser(undefined);
    case "user-password":
      return withUser({
        ...user,
        since,
        ...(user.passwordHash !== undefined && { passwordHash: change.passwordHash }),
      });
    case "user-grant":
      if (change.role !== ROOT && !access.roles.some((role) => role.name === change.role)) return "role-not-found";
      return user.roles.includes(change.role)
        ? access
        : withUser({ ...user, roles: [...user.roles, change.role].sort() });
    case "user-revoke":
      if (isNeeded && change.role === ROOT) return "root-is-needed";
      return user.roles.includes(change.role) ? withUser(withoutRole(user, change.role)) : "role-not-granted";
  }
}

function applyRoleChange(access: ModelAccess, change: RoleChange): ModelAccess | AuthRefusal {
  const { role: name } = change;
  const role = access.roles.find((each) => each.name === name);
  const withPermissions = (permissions: readonly KeyPermission[]) =>
    withNextRevision(access, { roles: replaceByName(access.roles, name, { name, permissions }) });
  if (change.type === "role-add") return role === undefined ? withPermissions([]) : "role-exists";
  if (change.type === "role-delete" && access.isEnabled && name === ROOT) return "root-is-needed";
  if (role === undefined) return "role-not-found";
  if (change.type === "role-delete") {
    const users = access.users.map((user) => withoutRole(user, name));
    return withNextRevision(access, { users, roles: replaceByName(access.roles, name, undefined) });
  }
  const { permission } = change;
  const others = role.permissions.filter(
    ({ key, rangeEnd }) => order(key, permission.key) !== 0 || order(rangeEnd, permission.rangeEnd) !== 0,
  );
  if (change.type === "role-grant") return withPermissions([...others, permission].sort((a, b) => order(a.key, b.key)));
  return others.length < role.permissions.length ? withPermissions(others) : "permission-not-granted";
}

function withNextRevision(access: ModelAccess, change: Partial<ModelAccess>): ModelAccess {
  return { ...access, ...change, revision: access.revision + 1 };
}

function withoutRole(user: User, role: string): User {
  return { ...user, roles: user.roles.filter((held) => held !== role) };
}

/** The list with `next` in place of the element of this name, sorted by name. */
function replaceByName<Named extends { readonly name: string }>(
  list: readonly Named[],
  name: string,
  next: Named | undefined,
): readonly Named[] {
  const others = list.filter((each) => each.name !== name);
  return next === undefined ? others : [...others, next].sort((a, b) => (a.name < b.name ? -1 : 1));
}
