// Users, roles and permissions.
import { Auth, type Permission_Type, Tokens } from "../protocol/etcd/proto/index.ts";
import { CANCELLABLE, checkLeniently, checkValue, is, isObject, signalOf } from "./arguments.ts";
import type { CallOptions, Cancellable, Connection } from "./connection/connection.ts";
import { type Bytes, KEY_SELECTION, type KeySelection, keyRange } from "./kv/key-value.ts";

export type PermissionType = "read" | "write" | "readwrite";

export interface Permission {
  readonly type: PermissionType;
  readonly key: Uint8Array;
  /** Empty: only this key. */
  readonly rangeEnd: Uint8Array;
}

interface NewUserOptions extends Cancellable {
  readonly password?: string | undefined;
}

const TYPES: readonly PermissionType[] = ["read", "write", "readwrite"];
const RANGE_OPTIONS = { ...KEY_SELECTION, ...CANCELLABLE };

/** `client.auth`. With authentication on, all but `user` and `role` need the role root. */
export class AuthCalls {
  readonly #connection: Connection;

  /** @internal */
  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /**
   * Turns authentication on.
   * @throws RpcError in an outage, or after a refusal: "failed-precondition" if there is no user root with the role
   * root.
   * @throws IndeterminateError if the write may have been applied.
   */
  async enable(options: Cancellable = {}): Promise<void> {
    const call = callOf("enable", "write", options);
    await this.#connection.unary(Auth.method.authEnable, {}, call);
  }

  /**
   * Turns authentication off. Users and roles remain.
   * @throws RpcError in an outage, or after a refusal.
   * @throws IndeterminateError if the write may have been applied.
   */
  async disable(options: Cancellable = {}): Promise<void> {
    const call = callOf("disable", "write", options);
    await this.#connection.unary(Auth.method.authDisable, {}, call);
  }

  /**
   * Replaces the key that tokens are signed with. All tokens become invalid; clients with a password sign in again.
   * @throws RpcError in an outage, or after a refusal: "failed-precondition" if authentication is off, "unimplemented"
   * on etcd.
   * @throws IndeterminateError if the write may have been applied.
   */
  async rotateTokenKey(options: Cancellable = {}): Promise<void> {
    const call = callOf("rotateTokenKey", "write", options);
    await this.#connection.unary(Tokens.method.rotateKey, {}, call);
  }

  /**
   * Whether authentication is on, and the revision of the users and roles.
   * @throws RpcError in an outage, or after a refusal.
   */
  async status(options: Cancellable = {}): Promise<{ readonly isEnabled: boolean; readonly revision: number }> {
    const call = callOf("status", "read", options);
    const { enabled, authRevision } = await this.#connection.unary(Auth.method.authStatus, {}, call);
    return { isEnabled: enabled, revision: Number(authRevision) };
  }

  /**
   * Adds a user. Takes the password, or options with it. A user without a password signs in by certificate.
   * @throws RpcError in an outage, or after a refusal: "failed-precondition" if the user exists.
   * @throws IndeterminateError if the write may have been applied.
   */
  async addUser(user: string, given?: string | NewUserOptions, more: Cancellable = {}): Promise<void> {
    const isIndex = Array.isArray(more); // of `users.map(auth.addUser, auth)`
    const options: NewUserOptions = isIndex ? {} : userOptionsOf(given, more);
    checkLeniently("auth.addUser", options, { password: is.printable, signal: is.signal });
    const { password, signal } = options;
    const request = {
      name: user,
      password: password ?? "",
      options: { noPassword: (password ?? undefined) === undefined },
    };
    await this.#connection.unary(Auth.method.userAdd, request, callOf("addUser", "write", { signal }, { user }));
  }

  /**
   * Removes a user.
   * @throws RpcError in an outage, or after a refusal: "failed-precondition" if the user is unknown, "invalid-argument"
   * for root while authentication is on.
   * @throws IndeterminateError if the write may have been applied.
   */
  async removeUser(user: string, options: Cancellable = {}): Promise<void> {
    const call = callOf("removeUser", "write", options, { user });
    await this.#connection.unary(Auth.method.userDelete, { name: user }, call);
  }

  /**
   * Sets a password, and invalidates all tokens of the user.
   * @throws RpcError in an outage, or after a refusal: "failed-precondition" if the user is unknown.
   * @throws IndeterminateError if the write may have been applied.
   */
  async changePassword(user: string, password: string, options: Cancellable = {}): Promise<void> {
    const call = callOf("changePassword", "write", options, { user, password });
    await this.#connection.unary(Auth.method.userChangePassword, { name: user, password }, call);
  }

  /**
   * The names of all users.
   * @throws RpcError in an outage, or after a refusal.
   */
  async users(options: Cancellable = {}): Promise<readonly string[]> {
    const call = callOf("users", "read", options);
    return (await this.#connection.unary(Auth.method.userList, {}, call)).users;
  }

  /**
   * A user's roles.
   * @throws RpcError in an outage, or after a refusal: "failed-precondition" if the user is unknown.
   */
  async user(user: string, options: Cancellable = {}): Promise<{ readonly roles: readonly string[] }> {
    const call = callOf("user", "read", options, { user });
    const { roles } = await this.#connection.unary(Auth.method.userGet, { name: user }, call);
    return { roles };
  }

  /**
   * Gives a user a role.
   * @throws RpcError in an outage, or after a refusal: "failed-precondition" if the user or the role is unknown.
   * @throws IndeterminateError if the write may have been applied.
   */
  async grantRole(user: string, role: string, options: Cancellable = {}): Promise<void> {
    const call = callOf("grantRole", "write", options, { user, role });
    await this.#connection.unary(Auth.method.userGrantRole, { user, role }, call);
  }

  /**
   * Takes a role from a user.
   * @throws RpcError in an outage, or after a refusal: "failed-precondition" if the user is unknown, or doesn't have
   * the role.
   * @throws IndeterminateError if the write may have been applied.
   */
  async revokeRole(user: string, role: string, options: Cancellable = {}): Promise<void> {
    const call = callOf("revokeRole", "write", options, { user, role });
    await this.#connection.unary(Auth.method.userRevokeRole, { name: user, role }, call);
  }

  /**
   * Adds a role without permissions.
   * @throws RpcError in an outage, or after a refusal: "failed-precondition" if the role exists.
   * @throws IndeterminateError if the write may have been applied.
   */
  async addRole(role: string, options: Cancellable = {}): Promise<void> {
    const call = callOf("addRole", "write", options, { role });
    await this.#connection.unary(Auth.method.roleAdd, { name: role }, call);
  }

  /**
   * Removes a role, also from its users.
   * @throws RpcError in an outage, or after a refusal: "failed-precondition" if the role is unknown, "invalid-argument"
   * for root while authentication is on.
   * @throws IndeterminateError if the write may have been applied.
   */
  async removeRole(role: string, options: Cancellable = {}): Promise<void> {
    const call = callOf("removeRole", "write", options, { role });
    await this.#connection.unary(Auth.method.roleDelete, { role }, call);
  }

  /**
   * The names of all roles.
   * @throws RpcError in an outage, or after a refusal.
   */
  async roles(options: Cancellable = {}): Promise<readonly string[]> {
    const call = callOf("roles", "read", options);
    return (await this.#connection.unary(Auth.method.roleList, {}, call)).roles;
  }

  /**
   * A role's permissions.
   * @throws RpcError in an outage, or after a refusal: "failed-precondition" if the role is unknown.
   */
  async role(role: string, options: Cancellable = {}): Promise<readonly Permission[]> {
    const call = callOf("role", "read", options, { role });
    const { perm } = await this.#connection.unary(Auth.method.roleGet, { role }, call);
    return perm.map(({ permType, key, rangeEnd }) => ({ type: TYPES[permType] ?? "read", key, rangeEnd }));
  }

  /**
   * Gives a role a permission for a key or a range. It replaces the role's permission for exactly this range.
   * @throws RpcError in an outage, or after a refusal: "failed-precondition" if the role is unknown.
   * @throws IndeterminateError if the write may have been applied.
   * @example
   * ```ts
   * await client.auth.addRole("app");
   * await client.auth.grant("app", "readwrite", "app/", { prefix: true });
   * ```
   */
  async grant(role: string, type: PermissionType, key: Bytes, options: KeySelection & Cancellable = {}): Promise<void> {
    checkValue("auth.grant", "type", type, is.oneOf(...TYPES));
    checkLeniently("auth.grant", options, RANGE_OPTIONS);
    const call = callOf("grant", "write", { signal: options.signal }, { role });
    const perm = { permType: TYPES.indexOf(type) as Permission_Type, ...keyRange(key, options) };
    await this.#connection.unary(Auth.method.roleGrantPermission, { name: role, perm }, call);
  }

  /**
   * Takes a permission from a role. The range must be exactly that of a `grant`.
   * @throws RpcError in an outage, or after a refusal: "failed-precondition" if the role is unknown, or has no such
   * permission.
   * @throws IndeterminateError if the write may have been applied.
   */
  async revoke(role: string, key: Bytes, options: KeySelection & Cancellable = {}): Promise<void> {
    checkLeniently("auth.revoke", options, RANGE_OPTIONS);
    const call = callOf("revoke", "write", { signal: options.signal }, { role });
    const request = { role, ...keyRange(key, options) };
    await this.#connection.unary(Auth.method.roleRevokePermission, request, call);
  }
}

/** An empty password argument is none: it is what `password && { password }` yields. */
function userOptionsOf(given: string | NewUserOptions | undefined, more: Cancellable): NewUserOptions {
  if (isObject(given) && !Buffer.isBuffer(given)) return given;
  return { ...more, password: (given as string | undefined) || undefined };
}

/** Checks a method's options and its strings, and returns the options of its call. */
function callOf(
  method: string,
  kind: "read" | "write",
  options: Cancellable,
  strings: Readonly<Record<string, string>> = {},
): CallOptions {
  for (const [name, value] of Object.entries(strings)) checkValue(`auth.${method}`, name, value, is.printable);
  return { kind, signal: signalOf(`auth.${method}`, options) };
}
