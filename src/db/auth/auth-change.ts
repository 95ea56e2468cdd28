// The types of users, roles and their changes: the commands of etcd's Auth service, as they appear in the log.

export const PERMISSION_TYPES = ["read", "write", "readwrite"] as const;
export type KeyPermissionType = (typeof PERMISSION_TYPES)[number];

/** A permission for one key or, with `rangeEnd`, for a range, in etcd's form (keyInterval). */
export interface KeyPermission {
  readonly type: KeyPermissionType;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

export interface AuthRole {
  readonly name: string;
  /** Sorted by their keys. */
  readonly permissions: readonly KeyPermission[];
}

export interface User {
  readonly name: string;
  /** Sorted. */
  readonly roles: readonly string[];
  /** A bcrypt hash, or undefined if the user authenticates only by certificate. */
  readonly passwordHash: string | undefined;
  /**
   * The auth revision at which the user, its password or the token key was last replaced. A principal with an older one
   * is stale.
   */
  readonly since: number;
}

/**
 * The identity on whose behalf a command runs. "cluster" is for internal commands, such as the leader's revocation of
 * an expired lease.
 */
export type Principal = "cluster" | Pick<User, "name" | "since">;

/** The `since` of a certificate that names an unknown user. No revision reaches it. */
export const NO_SUCH_USER = Number.MAX_SAFE_INTEGER;

/** A command with its principal. `by` is undefined for an anonymous caller. */
export interface WithPrincipal {
  readonly by?: Principal | undefined;
}

export type AuthChange =
  /** The random `tokenKey` signs tokens until the key is rotated or authentication is disabled. */
  | { readonly type: "enable"; readonly tokenKey: Uint8Array }
  | { readonly type: "disable" }
  /** Sets the token key of a restored cluster that has authentication enabled. Only the first one takes effect. */
  | { readonly type: "token-key"; readonly tokenKey: Uint8Array }
  /** Replaces the token key, and invalidates all earlier tokens and principals. */
  | { readonly type: "rotate-token-key"; readonly tokenKey: Uint8Array }
  | { readonly type: "user-add"; readonly user: string; readonly passwordHash: string | undefined }
  | { readonly type: "user-password"; readonly user: string; readonly passwordHash: string | undefined }
  | { readonly type: "user-delete"; readonly user: string }
  | { readonly type: "user-grant"; readonly user: string; readonly role: string }
  | { readonly type: "user-revoke"; readonly user: string; readonly role: string }
  | { readonly type: "role-add"; readonly role: string }
  | { readonly type: "role-delete"; readonly role: string }
  | { readonly type: "role-grant"; readonly role: string; readonly permission: KeyPermission }
  | { readonly type: "role-revoke"; readonly role: string; readonly permission: KeyPermission };

/** The reason why a command was rejected. A rejected command changes nothing. */
export type AuthRefusal =
  | "not-enabled"
  | "root-user-missing"
  | "root-role-missing"
  | "user-exists"
  | "user-not-found"
  | "role-exists"
  | "role-not-found"
  | "role-not-granted"
  | "permission-not-granted"
  /** The change would delete the root user or role, or revoke that role from root, while authentication is on. */
  | "root-is-needed"
  | "not-signed-in"
  /** The user, or its password, has changed since it signed in. */
  | "principal-stale"
  | "permission-denied";

/** Changes users, roles or permissions; only root may do so. */
export interface AuthCommand {
  readonly type: "auth";
  readonly change: AuthChange;
}

export interface AuthResult {
  readonly type: "auth";
}
