// Users, roles and permissions.
import { Auth, type Permission_Type, Tokens } from "../protocol/etcd/proto/index.ts";
import type { Cancellable, Connection } from "./connection/connection.ts";
import { type Bytes, type KeySelection, keyRange } from "./kv/key-value.ts";

export type PermissionType = "read" | "write" | "readwrite";

export interface Permission {
  readonly type: PermissionType;
  readonly key: Uint8Array;
  /** Empty: only this key. */
  readonly rangeEnd: Uint8Array;
}

const TYPES: readonly PermissionType[] = ["read", "write", "readwrite"];

/** `client.auth`. With authentication on, all but `user` and `role` need the role root. */
export class AuthCalls {
  readonly #connection: Connection;

  /** @internal */
  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Needs a user root with the role root. */
  async enable({ signal }: Cancellable = {}): Promise<void> {
    await this.#connection.unary(Auth.method.authEnable, {}, { kind: "write", signal });
  }

  async disable({ signal }: Cancellable = {}): Promise<void> {
    await this.#connection.unary(Auth.method.authDisable, {}, { kind: "write", signal });
  }

  /** Replaces the key that tokens are signed with. All tokens become invalid; clients with a password sign in again. */
  async rotateTokenKey({ signal }: Cancellable = {}): Promise<void> {
    await this.#connection.unary(Tokens.method.rotateKey, {}, { kind: "write", signal });
  }

  async status({ signal }: Cancellable = {}): Promise<{ readonly isEnabled: boolean; readonly revision: number }> {
    const { enabled, authRevision } = await this.#connection.unary(
      Auth.method.authStatus,
      {},
      { kind: "read", signal },
    );
    return { isEnabled: enabled, revision: Number(authRevision) };
  }

  /** A user without a password signs in by certificate. */
  async addUser(
    user: string,
    { password, signal }: { readonly password?: string | undefined } & Cancellable = {},
  ): Promise<void> {
    const request = { name: user, password: password ?? "", options: { noPassword: password === undefined } };
    await this.#connection.unary(Auth.method.userAdd, request, { kind: "write", signal });
  }

  async removeUser(user: string, { signal }: Cancellable = {}): Promise<void> {
    await this.#connection.unary(Auth.method.userDelete, { name: user }, { kind: "write", signal });
  }

  /** Invalidates all tokens of the user. */
  async changePassword(user: string, password: string, { signal }: Cancellable = {}): Promise<void> {
    await this.#connection.unary(Auth.method.userChangePassword, { name: user, password }, { kind: "write", signal });
  }

  async users({ signal }: Cancellable = {}): Promise<readonly string[]> {
    return (await this.#connection.unary(Auth.method.userList, {}, { kind: "read", signal })).users;
  }

  async user(user: string, { signal }: Cancellable = {}): Promise<{ readonly roles: readonly string[] }> {
    const { roles } = await this.#connection.unary(Auth.method.userGet, { name: user }, { kind: "read", signal });
    return { roles };
  }

  async grantRole(user: string, role: string, { signal }: Cancellable = {}): Promise<void> {
    await this.#connection.unary(Auth.method.userGrantRole, { user, role }, { kind: "write", signal });
  }

  async revokeRole(user: string, role: string, { signal }: Cancellable = {}): Promise<void> {
    await this.#connection.unary(Auth.method.userRevokeRole, { name: user, role }, { kind: "write", signal });
  }

  async addRole(role: string, { signal }: Cancellable = {}): Promise<void> {
    await this.#connection.unary(Auth.method.roleAdd, { name: role }, { kind: "write", signal });
  }

  async removeRole(role: string, { signal }: Cancellable = {}): Promise<void> {
    await this.#connection.unary(Auth.method.roleDelete, { role }, { kind: "write", signal });
  }

  async roles({ signal }: Cancellable = {}): Promise<readonly string[]> {
    return (await this.#connection.unary(Auth.method.roleList, {}, { kind: "read", signal })).roles;
  }

  async role(role: string, { signal }: Cancellable = {}): Promise<readonly Permission[]> {
    const { perm } = await this.#connection.unary(Auth.method.roleGet, { role }, { kind: "read", signal });
    return perm.map(({ permType, key, rangeEnd }) => ({ type: TYPES[permType] ?? "read", key, rangeEnd }));
  }

  /** `client.auth.grant("app", "readwrite", "app/", { prefix: true })`. Replaces the role's permission for exactly this range. */
  async grant(
    role: string,
    type: PermissionType,
    key: Bytes,
    { signal, ...range }: KeySelection & Cancellable = {},
  ): Promise<void> {
    const perm = { permType: TYPES.indexOf(type) as Permission_Type, ...keyRange(key, range) };
    await this.#connection.unary(Auth.method.roleGrantPermission, { name: role, perm }, { kind: "write", signal });
  }

  /** The range must be exactly that of a `grant`. */
  async revoke(role: string, key: Bytes, { signal, ...range }: KeySelection & Cancellable = {}): Promise<void> {
    const request = { role, ...keyRange(key, range) };
    await this.#connection.unary(Auth.method.roleRevokePermission, request, { kind: "write", signal });
  }
}
