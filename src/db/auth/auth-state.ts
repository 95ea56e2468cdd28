// The replicated auth state: users, roles and permissions, kept in the store. Only applying the log changes it, so it
// is the same on every member.
//
// A principal is the sender of a command: the cluster itself, or a user. It includes `since`, the auth revision at
// which the user's credentials last changed, so that commands sent with older credentials can be rejected.
import { assert } from "../../base/index.ts";
import { compareBytes, keyInterval, type Store } from "../mvcc/index.ts";
import { type Access, accessesOf } from "./accesses.ts";
import {
  type AuthChange,
  type AuthCommand,
  type AuthRefusal,
  type AuthResult,
  type AuthRole,
  type KeyPermission,
  NO_SUCH_USER,
  type Principal,
  type User,
  type WithPrincipal,
} from "./auth-change.ts";
import { type AuthRecord, NO_USERS, readRecord, writeRecord } from "./auth-codec.ts";
import { KeySet } from "./key-set.ts";
import { NamedList } from "./named-list.ts";

/** The name of the auth record in the store's metadata. */
export const AUTH_META_KEY = "auth";
/** The name of the user and of the role that may do everything. */
export const ROOT = "root";

type Refused = { readonly refused: AuthRefusal };

/** Returns the changes that add the user root, and enable authentication. The first login sets the token key. */
export function enablingWithRoot(passwordHash: string): readonly AuthChange[] {
  return [
    { type: "user-add", user: ROOT, passwordHash },
    { type: "user-grant", user: ROOT, role: ROOT },
    { type: "enable", tokenKey: new Uint8Array(0) },
  ];
}

/** The keys that a user may read and write. */
interface Grants {
  readonly read: KeySet;
  readonly write: KeySet;
}

/** A read-only view of AuthState. Its users can make changes only through the log. */
export type AuthReader = Omit<AuthState, "apply">;

/** The auth state of one store. A new store needs a new instance. */
export class AuthState {
  private readonly store: Store;
  private settings: Omit<AuthRecord, "users" | "roles">;
  private readonly _users: NamedList<User>;
  private readonly _roles: NamedList<AuthRole>;
  private _restrictedAt: number;
  /** Caches `grantsOf` by role list, because many users have the same roles. Every auth change clears the cache. */
  private readonly grants = new Map<string, Grants>();

  constructor(store: Store) {
    this.store = store;
    const bytes = store.getMeta(AUTH_META_KEY);
    const record = bytes === undefined ? NO_USERS : readRecord(bytes);
    assert(record !== undefined, "the users in the store have a known format");
    const { users, roles, ...settings } = record;
    this.settings = settings;
    this._users = new NamedList(users);
    this._roles = new NamedList(roles);
    this._restrictedAt = settings.revision;
  }

  /** Whether users must sign in. */
  get isEnabled(): boolean {
    return this.settings.isEnabled;
  }

  /** The auth revision, which increases whenever users, roles or permissions change. */
  get revision(): number {
    return this.settings.revision;
  }

  /** An auth revision since which users and roles have only gained access. Enabling authentication does not count. */
  get restrictedAt(): number {
    return this._restrictedAt;
  }

  /** The key that signs tokens, or an empty array if there is none. It must never appear in a log line or a backup. */
  get tokenKey(): Uint8Array {
    return this.settings.tokenKey;
  }

  /** Sorted by name. */
  get users(): readonly User[] {
    return this._users.all;
  }

  /** Sorted by name. */
  get roles(): readonly AuthRole[] {
    return this._roles.all;
  }

  user(name: string): User | undefined {
    return this._users.get(name);
  }

  role(name: string): AuthRole | undefined {
    return this._roles.get(name);
  }

  /** Returns a refusal, unless the principal has the role root or authentication is off. */
  refusalUnlessRoot(principal: Principal | undefined): AuthRefusal | undefined {
    return this.refusalUnless(principal, () => false);
  }

  /** Returns a refusal, unless the principal may make these accesses or authentication is off. */
  refusalOf(principal: Principal | undefined, accesses: Iterable<Access>): AuthRefusal | undefined {
    return this.refusalUnless(principal, (user) => {
      const grants = this.grantsOf(user);
      for (const access of accesses) if (!this.isWithin(grants[access.mode], access)) return false;
      return true;
    });
  }

  /**
   * Returns a refusal if the command's principal may not execute it. Called when the command is applied, so a
   * permission that was revoked earlier in the log never counts.
   */
  checkAuthorization(command: Parameters<typeof accessesOf>[0] & WithPrincipal): AuthRefusal | undefined {
    if (!this.isEnabled || command.type === "lease-checkpoint") return undefined;
    return this.refusalOf(command.by, accessesOf(command));
  }

  apply({ change, by }: AuthCommand & WithPrincipal): AuthResult | Refused {
    const before = this.settings;
    const refused = this.refusalUnlessRoot(by) ?? this.execute(change);
    if (refused !== undefined) return { refused };
    if (this.settings !== before) {
      this.grants.clear();
      // The record holds all users and roles, so encoding it for each change would take quadratic time.
      this.store.deferMeta(AUTH_META_KEY, () =>
        writeRecord({ ...this.settings, users: this.users, roles: this.roles }),
      );
    }
    return { type: "auth" };
  }

  /**
   * Returns the keys that a user's roles permit. Ignores the unlimited access of the root role, which callers check.
   */
  grantsOf({ roles }: User): Grants {
    const cacheKey = JSON.stringify(roles);
    const cached = this.grants.get(cacheKey);
    if (cached !== undefined) return cached;
    const permissions = roles.flatMap((role) => this._roles.get(role)?.permissions ?? []);
    const keySetFor = (mode: Access["mode"]) =>
      new KeySet(
        permissions
          .filter(({ type }) => type === mode || type === "readwrite")
          .map(({ key, rangeEnd }) => keyInterval(key, rangeEnd)),
      );
    const grants = { read: keySetFor("read"), write: keySetFor("write") };
    this.grants.set(cacheKey, grants);
    return grants;
  }

  private refusalUnless(principal: Principal | undefined, isAllowed: (user: User) => boolean): AuthRefusal | undefined {
    if (!this.isEnabled || principal === "cluster") return undefined;
    if (principal === undefined) return "not-signed-in";
    const user = this._users.get(principal.name);
    if (user === undefined && principal.since === NO_SUCH_USER) return "permission-denied";
    if (user?.since !== principal.since) return "principal-stale";
    return user.roles.includes(ROOT) || isAllowed(user) ? undefined : "permission-denied";
  }

  private isWithin(allowed: KeySet, access: Access): boolean {
    if ("keys" in access) return allowed.includes(access.keys);
    return allowed.includesAll((from) => this.store.leaseKeyFrom(access.lease, from));
  }

  /** Makes a change, or returns a refusal and changes nothing. Every change with an effect replaces `settings`. */
  private execute(change: AuthChange): AuthRefusal | undefined {
    switch (change.type) {
      case "enable":
        return this.enable(change.tokenKey);
      case "disable":
        if (this.isEnabled) this.advance("restricts", { isEnabled: false, tokenKey: new Uint8Array(0) });
        return undefined;
      case "token-key":
        if (this.isEnabled && this.tokenKey.length === 0)
          this.settings = { ...this.settings, tokenKey: change.tokenKey };
        return undefined;
      case "rotate-token-key":
        return this.rotateTokenKey(change.tokenKey);
      case "user-add":
      case "user-password":
      case "user-delete":
      case "user-grant":
      case "user-revoke":
        return this.changeUser(change);
      default:
        return this.changeRole(change);
    }
  }

  private enable(tokenKey: Uint8Array): AuthRefusal | undefined {
    if (this.isEnabled) return undefined;
    const root = this._users.get(ROOT);
    if (root === undefined) return "root-user-missing";
    if (!root.roles.includes(ROOT)) return "root-role-missing";
    this.settings = { ...this.settings, isEnabled: true, tokenKey };
    return undefined;
  }

  /**
   * Rotates the token key. A lagging member still accepts tokens signed with the old key, and proposes their commands.
   * Updating every user's `since` makes all members reject those commands, and ends the calls that use such tokens.
   */
  private rotateTokenKey(tokenKey: Uint8Array): AuthRefusal | undefined {
    if (!this.isEnabled) return "not-enabled";
    this._users.update((user) => ({ ...user, since: this.revision + 1 }));
    return this.advance("restricts", { tokenKey });
  }

  private changeUser(change: Extract<AuthChange, { readonly user: string }>): AuthRefusal | undefined {
    const { user: name } = change;
    const user = this._users.get(name);
    if (change.type === "user-add") {
      if (user !== undefined) return "user-exists";
      this._users.set({ name, roles: [], passwordHash: change.passwordHash, since: this.revision + 1 });
      return this.advance("extends");
    }
    const isRootNeeded = this.isEnabled && name === ROOT;
    if (change.type === "user-delete" && isRootNeeded) return "root-is-needed";
    if (change.type === "user-revoke" && isRootNeeded && change.role === ROOT) return "root-is-needed";
    if (user === undefined) return "user-not-found";
    switch (change.type) {
      case "user-delete":
        this._users.sort();
        this._users.delete(name);
        return this.advance("restricts");
      case "user-password": {
        // As in etcd, a user who signs in by certificate only doesn't get a password this way.
        const passwordHash = user.passwordHash === undefined ? undefined : change.passwordHash;
        this._users.set({ ...user, passwordHash, since: this.revision + 1 });
        return this.advance("restricts");
      }
      case "user-grant":
        if (change.role !== ROOT && this._roles.get(change.role) === undefined) return "role-not-found";
        if (user.roles.includes(change.role)) return undefined;
        this._users.set({ ...user, roles: [...user.roles, change.role].sort() });
        return this.advance("extends");
      default:
        if (!user.roles.includes(change.role)) return "role-not-granted";
        this._users.set(withoutRole(user, change.role));
        return this.advance("restricts");
    }
  }

  private changeRole(
    change: Exclude<Extract<AuthChange, { readonly role: string }>, { readonly user: string }>,
  ): AuthRefusal | undefined {
    const { role: name } = change;
    const role = this._roles.get(name);
    if (change.type === "role-add") {
      if (role !== undefined) return "role-exists";
      this._roles.set({ name, permissions: [] });
      return this.advance("extends");
    }
    if (change.type === "role-delete" && this.isEnabled && name === ROOT) return "root-is-needed";
    if (role === undefined) return "role-not-found";
    if (change.type === "role-delete") {
      this._roles.delete(name);
      this._users.update((user) => withoutRole(user, name));
      return this.advance("restricts");
    }
    const rest = role.permissions.filter((permission) => !isSameRange(permission, change.permission));
    const isNewRange = rest.length === role.permissions.length;
    if (change.type === "role-revoke" && isNewRange) return "permission-not-granted";
    const permissions = change.type === "role-revoke" ? rest : [...rest, change.permission].sort(byKey);
    this._roles.set({ name, permissions });
    return this.advance(isNewRange ? "extends" : "restricts");
  }

  /** Increments the auth revision after a change. A change "restricts" if it may take access away from a user. */
  private advance(effect: "extends" | "restricts", changed: Partial<AuthState["settings"]> = {}): undefined {
    this.settings = { ...this.settings, ...changed, revision: this.revision + 1 };
    if (effect === "restricts") this._restrictedAt = this.revision;
  }
}

function withoutRole(user: User, role: string): User {
  return user.roles.includes(role) ? { ...user, roles: user.roles.filter((held) => held !== role) } : user;
}

const byKey = (a: KeyPermission, b: KeyPermission): number => compareBytes(a.key, b.key);

function isSameRange(one: KeyPermission, other: KeyPermission): boolean {
  return byKey(one, other) === 0 && compareBytes(one.rangeEnd, other.rangeEnd) === 0;
}
