// Users, roles and what changes them: the commands of etcd's Auth service, as they are in the log.

export const PERMISSION_TYPES = ["read", "write", "readwrite"] as const;
export type KeyPermissionType = (typeof PERMISSION_TYPES)[number];

/** Of one key, or with `rangeEnd` of a range, in etcd's form (keyRange). */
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
  /** By bcrypt. Undefined: the user signs in by certificate only. */
  readonly passwordHash: string | undefined;
  /** The auth revision at which the user, its password or the key for tokens was last replaced. What was signed for an older one is void. */
  readonly since: number;
}

/** Who wants a command. "cluster": the cluster itself, such as the leader that revokes an expired lease. */
export type Principal = "cluster" | Pick<User, "name" | "since">;

/** `since` of one who claims to be a user that doesn't exist: no revision gets there. */
export const NO_SUCH_USER = Number.MAX_SAFE_INTEGER;

/** A command with the one who wants it; undefined: nobody signed in. */
export interface Attributed {
  readonly by?: Principal | undefined;
}

export type AuthChange =
  /** `tokenKey`: random; tokens are signed with it until authentication is turned off. */
  | { readonly type: "enable"; readonly tokenKey: Uint8Array }
  | { readonly type: "disable" }
  /** For a cluster that was restored with authentication on. The first one counts. */
  | { readonly type: "token-key"; readonly tokenKey: Uint8Array }
  /** Replaces the key, and voids everything that was signed before. */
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

/** Why a command is refused. It changed nothing. */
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
  /** It would take away what the user root needs. */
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
