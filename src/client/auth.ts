// Users, roles and permissions.
import { Auth, type Permission_Type, Tokens } from "../protocol/etcd/proto/index.ts";
import { CANCELLABLE, checkOptions, checkValue, is, isObject, signalOf } from "./arguments.ts";
import type { ClusterConnection } from "./connection/cluster-connection.ts";
import type { CallOptions, Cancellable } from "./connection/connection.ts";
import { type Bytes, KEY_SELECTION, type KeySelection, keyRange } from "./kv/key-value.ts";

export type PermissionType = "read" | "write" | "readwrite";

export interface Permission {
  readonly type: PermissionType;
  readonly key: Uint8Array;
  /** The exclusive end of the key range, or an empty array if the permission covers only `key`. */
  readonly rangeEnd: Uint8Array;
}

interface NewUserOptions extends Cancellable {
  readonly password?: string | undefined;
}

/** The permission types, indexed by their value in the protobuf enum. */
const TYPES: readonly PermissionType[] = ["read", "write", "readwrite"];
const RANGE_OPTIONS = { ...KEY_SELECTION, ...CANCELLABLE };

/**
 * Manages users, roles and permissions. Available as `client.auth`. While authentication is enabled, all methods except
 * `status`, `user` and `role` require the root role. Other users can look up only themselves and their own roles.
 */
export class AuthCalls {
  readonly #connection: ClusterConnection;

  /** @internal */
  constructor(connection: ClusterConnection) {
    this.#connection = connection;
  }

  /**
   * Turns authentication on.
   * @throws RpcError if the cluster is unavailable or rejects the request. The code is "failed-precondition" if there
   * is no user root with the role root.
   * @throws IndeterminateError if it is unknown whether the write was applied.
   */
  async enable(options: Cancellable = {}): Promise<void> {
    const call = callOf("enable", "write", options);
    await this.#connection.unary(Auth.method.authEnable, {}, call);
  }

  /**
   * Turns authentication off. Users and roles remain.
   * @throws RpcError if the cluster is unavailable or rejects the request.
   * @throws IndeterminateError if it is unknown whether the write was applied.
   */
  async disable(options: Cancellable = {}): Promise<void> {
    const call = callOf("disable", "write", options);
    await this.#connection.unary(Auth.method.authDisable, {}, call);
  }

  /**
   * Replaces the key that tokens are signed with, which invalidates all tokens. Clients with a password sign in again.
   * @throws RpcError if the cluster is unavailable or rejects the request. The code is "failed-precondition" if
   * authentication is off, or "unimplemented" on etcd.
   * @throws IndeterminateError if it is unknown whether the write was applied.
   */
  async rotateTokenKey(options: Cancellable = {}): Promise<void> {
    const call = callOf("rotateTokenKey", "write", options);
    await this.#connection.unary(Tokens.method.rotateKey, {}, call);
  }

  /**
   * Returns whether authentication is enabled, and the current revision of the auth store.
   * @throws RpcError if the cluster is unavailable or rejects the request.
   */
  async status(options: Cancellable = {}): Promise<{ readonly isEnabled: boolean; readonly revision: number }> {
    const call = callOf("status", "read", options);
    const { enabled, authRevision } = await this.#connection.unary(Auth.method.authStatus, {}, call);
    return { isEnabled: enabled, revision: Number(authRevision) };
  }

  /**
   * Adds a user, whose password you pass as a string or as the `password` option. A user without a password can
   * authenticate only with a client certificate.
   * @throws RpcError if the cluster is unavailable or rejects the request. The code is "failed-precondition" if the
   * user exists.
   * @throws IndeterminateError if it is unknown whether the write was applied.
   * @throws TypeError if the password is empty.
   */
  async addUser(user: string, given?: string | NewUserOptions, more: Cancellable = {}): Promise<void> {
    // `users.map(auth.addUser, auth)` passes an index and the array. The index must not become the password.
    const isArrayCallback = Array.isArray(more);
    const options: NewUserOptions = isArrayCallback ? {} : userOptionsOf(given, more);
    checkOptions("auth.addUser", options, { password: is.printable, signal: is.signal });
    const { password, signal } = options;
    requireNonEmpty("addUser", password);
    const request = {
      name: user,
      password: password ?? "",
      options: { noPassword: password === undefined || password === null },
    };
    await this.#connection.unary(Auth.method.userAdd, request, callOf("addUser", "write", { signal }, { user }));
  }

  /**
   * Removes a user.
   * @throws RpcError if the cluster is unavailable or rejects the request. The code is "failed-precondition" if the
   * user is unknown, or "invalid-argument" for root while authentication is on.
   * @throws IndeterminateError if it is unknown whether the write was applied.
   */
  async removeUser(user: string, options: Cancellable = {}): Promise<void> {
    const call = callOf("removeUser", "write", options, { user });
    await this.#connection.unary(Auth.method.userDelete, { name: user }, call);
  }

  /**
   * Sets a password, and invalidates all tokens of the user. Fails for a user who was created without a password.
   * @throws RpcError if the cluster is unavailable or rejects the request. The code is "failed-precondition" if the
   * user is unknown.
   * @throws IndeterminateError if it is unknown whether the write was applied.
   * @throws TypeError if the password is empty.
   */
  async changePassword(user: string, password: string, options: Cancellable = {}): Promise<void> {
    const call = callOf("changePassword", "write", options, { user, password });
    requireNonEmpty("changePassword", password);
    await this.#connection.unary(Auth.method.userChangePassword, { name: user, password }, call);
  }

  /**
   * Returns the names of all users.
   * @throws RpcError if the cluster is unavailable or rejects the request.
   */
  async users(options: Cancellable = {}): Promise<readonly string[]> {
    const call = callOf("users", "read", options);
    return (await this.#connection.unary(Auth.method.userList, {}, call)).users;
  }

  /**
   * Returns the names of the roles granted to a user.
   * @throws RpcError if the cluster is unavailable or rejects the request. The code is "failed-precondition" if the
   * user is unknown.
   */
  async user(user: string, options: Cancellable = {}): Promise<{ readonly roles: readonly string[] }> {
    const call = callOf("user", "read", options, { user });
    const { roles } = await this.#connection.unary(Auth.method.userGet, { name: user }, call);
    return { roles };
  }

  /**
   * Grants a role to a user.
   * @throws RpcError if the cluster is unavailable or rejects the request. The code is "failed-precondition" if the
   * user or the role is unknown.
   * @throws IndeterminateError if it is unknown whether the write was applied.
   */
  async grantRole(user: string, role: string, options: Cancellable = {}): Promise<void> {
    const call = callOf("grantRole", "write", options, { user, role });
    await this.#connection.unary(Auth.method.userGrantRole, { user, role }, call);
  }

  /**
   * Revokes a role from a user.
   * @throws RpcError if the cluster is unavailable or rejects the request. The code is "failed-precondition" if the
   * user is unknown, or doesn't have the role.
   * @throws IndeterminateError if it is unknown whether the write was applied.
   */
  async revokeRole(user: string, role: string, options: Cancellable = {}): Promise<void> {
    const call = callOf("revokeRole", "write", options, { user, role });
    await this.#connection.unary(Auth.method.userRevokeRole, { name: user, role }, call);
  }

  /**
   * Adds a role without permissions.
   * @throws RpcError if the cluster is unavailable or rejects the request. The code is "failed-precondition" if the
   * role exists.
   * @throws IndeterminateError if it is unknown whether the write was applied.
   */
  async addRole(role: string, options: Cancellable = {}): Promise<void> {
    const call = callOf("addRole", "write", options, { role });
    await this.#connection.unary(Auth.method.roleAdd, { name: role }, call);
  }

  /**
   * Deletes a role, and revokes it from all users.
   * @throws RpcError if the cluster is unavailable or rejects the request. The code is "failed-precondition" if the
   * role is unknown, or "invalid-argument" for root while authentication is on.
   * @throws IndeterminateError if it is unknown whether the write was applied.
   */
  async removeRole(role: string, options: Cancellable = {}): Promise<void> {
    const call = callOf("removeRole", "write", options, { role });
    await this.#connection.unary(Auth.method.roleDelete, { role }, call);
  }

  /**
   * Returns the names of all roles.
   * @throws RpcError if the cluster is unavailable or rejects the request.
   */
  async roles(options: Cancellable = {}): Promise<readonly string[]> {
    const call = callOf("roles", "read", options);
    return (await this.#connection.unary(Auth.method.roleList, {}, call)).roles;
  }

  /**
   * Returns the permissions granted to a role.
   * @throws RpcError if the cluster is unavailable or rejects the request. The code is "failed-precondition" if the
   * role is unknown.
   */
  async role(role: string, options: Cancellable = {}): Promise<readonly Permission[]> {
    const call = callOf("role", "read", options, { role });
    const { perm } = await this.#connection.unary(Auth.method.roleGet, { role }, call);
    // A type that is not in the enum is reported as "read", the enum's default.
    return perm.map(({ permType, key, rangeEnd }) => ({ type: TYPES[permType] ?? "read", key, rangeEnd }));
  }

  /**
   * Grants a role access to a key or a key range. An existing permission for exactly the same range is replaced.
   * @throws RpcError if the cluster is unavailable or rejects the request. The code is "failed-precondition" if the
   * role is unknown.
   * @throws IndeterminateError if it is unknown whether the write was applied.
   * @example
   * ```ts
   * await client.auth.addRole("app");
   * await client.auth.grant("app", "readwrite", "app/", { prefix: true });
   * ```
   */
  async grant(role: string, type: PermissionType, key: Bytes, options: KeySelection & Cancellable = {}): Promise<void> {
    checkValue("auth.grant", "type", type, is.oneOf(...TYPES));
    checkOptions("auth.grant", options, RANGE_OPTIONS);
    const call = callOf("grant", "write", { signal: options.signal }, { role });
    const perm = { permType: TYPES.indexOf(type) as Permission_Type, ...keyRange(key, options) };
    await this.#connection.unary(Auth.method.roleGrantPermission, { name: role, perm }, call);
  }

  /**
   * Revokes a permission from a role. The key range must exactly match the range that was granted.
   * @throws RpcError if the cluster is unavailable or rejects the request. The code is "failed-precondition" if the
   * role is unknown, or has no such permission.
   * @throws IndeterminateError if it is unknown whether the write was applied.
   */
  async revoke(role: string, key: Bytes, options: KeySelection & Cancellable = {}): Promise<void> {
    checkOptions("auth.revoke", options, RANGE_OPTIONS);
    const call = callOf("revoke", "write", { signal: options.signal }, { role });
    const request = { role, ...keyRange(key, options) };
    await this.#connection.unary(Auth.method.roleRevokePermission, request, call);
  }
}

/**
 * Merges the arguments of `addUser` into one options object. `given` is either the options, or a password that is
 * followed by the options `more`.
 */
function userOptionsOf(given: string | NewUserOptions | undefined, more: Cancellable): NewUserOptions {
  // A Buffer is a password, for example from `readFile`. Any other object holds the options.
  if (isObject(given) && !Buffer.isBuffer(given)) return given;
  return { ...more, password: given === "" ? "" : (given as string | undefined) || undefined };
}

/** An empty password usually comes from an unset variable, and would open the account to everyone, or lock it. */
function requireNonEmpty(method: string, password: string | undefined): void {
  if (password?.length === 0) throw new TypeError(`auth.${method}: the password must not be empty`);
}

/** Validates a method's options and string arguments, and returns the options for its RPC. */
function callOf(
  method: string,
  kind: "read" | "write",
  options: Cancellable,
  strings: Readonly<Record<string, string>> = {},
): CallOptions {
  for (const [name, value] of Object.entries(strings)) checkValue(`auth.${method}`, name, value, is.printable);
  return { kind, signal: signalOf(`auth.${method}`, options) };
}
