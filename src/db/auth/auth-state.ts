// The replicated auth state: users, roles and permissions, kept in the store. Only applying the log changes it, so it
// is the same on every member.
//
// A principal is the sender of a command: the cluster itself, or a user. It includes `since`, the auth revision at
// which the user's credentials last changed, so that commands sent with older credentials can be rejected.
import { assert } from "../../base/index.ts";
import { keyInterval, type Store } from "../mvcc/index.ts";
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

/** The name of the auth record in the store's metadata. */
export const AUTH_META_KEY = "auth";
/** The name of the user and of the role that may do everything. */
export const ROOT = "root";

type Refused = { readonly refused: AuthRefusal };

const refuse = (refused: AuthRefusal): Refused => ({ refused });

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
  private record: AuthRecord;
  private readonly _users = new Map<string, User>();
  private readonly _roles = new Map<string, AuthRole>();
  /** Caches `grantsOf` by role list, because many users have the same roles. Every auth change clears the cache. */
  private readonly grants = new Map<string, Grants>();

  constructor(store: Store) {
    this.store = store;
    const bytes = store.getMeta(AUTH_META_KEY);
    const record = bytes === undefined ? NO_USERS : readRecord(bytes);
    assert(record !== undefined, "the users in the store have a known format");
    this.record = record;
    this.rebuildIndexes();
  }

  /** Whether users must sign in. */
  get isEnabled(): boolean {
    return this.record.isEnabled;
  }

  /** The auth revision, which increases whenever users, roles or permissions change. */
  get revision(): number {
    return this.record.revision;
  }

  /** The key that signs tokens, or an empty array if there is none. It must never appear in a log line or a backup. */
  get tokenKey(): Uint8Array {
    return this.record.tokenKey;
  }

  /** Sorted by name. */
  get users(): readonly User[] {
    return this.record.users;
  }

  /** Sorted by name. */
  get roles(): readonly AuthRole[] {
    return this.record.roles;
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
    const refused = this.refusalUnlessRoot(by);
    if (refused !== undefined) return refuse(refused);
    const changed = this.recordAfter(change);
    if ("refused" in changed) return changed;
    if (changed !== this.record) {
      this.record = changed;
      this.rebuildIndexes();
      this.store.putMeta(AUTH_META_KEY, writeRecord(changed));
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

  /**
   * Returns the record after a change, or a refusal. If the change has no effect, returns the current record itself.
   */
  private recordAfter(change: AuthChange): AuthRecord | Refused {
    const record = this.record;
    switch (change.type) {
      case "enable":
        return this.withAuthEnabled(change.tokenKey);
      case "disable":
        return record.isEnabled ? this.next({ isEnabled: false, tokenKey: new Uint8Array(0) }) : record;
      case "token-key":
        return record.isEnabled && record.tokenKey.length === 0 ? { ...record, tokenKey: change.tokenKey } : record;
      case "rotate-token-key":
        return record.isEnabled ? this.withTokenKey(change.tokenKey) : refuse("not-enabled");
      case "user-add":
      case "user-password":
      case "user-delete":
      case "user-grant":
      case "user-revoke":
        return this.withUser(change);
      default:
        return this.withRole(change);
    }
  }

  private withAuthEnabled(tokenKey: Uint8Array): AuthRecord | Refused {
    if (this.isEnabled) return this.record;
    const root = this._users.get(ROOT);
    if (root === undefined) return refuse("root-user-missing");
    return root.roles.includes(ROOT) ? { ...this.record, isEnabled: true, tokenKey } : refuse("root-role-missing");
  }

  /**
   * Rotates the token key. A lagging member still accepts tokens signed with the old key, and proposes their commands.
   * Updating every user's `since` makes all members reject those commands, and ends the calls that use such tokens.
   */
  private withTokenKey(tokenKey: Uint8Array): AuthRecord {
    return this.next({ tokenKey, users: this.users.map((user) => ({ ...user, since: this.revision + 1 })) });
  }

  private withUser(change: Extract<AuthChange, { readonly user: string }>): AuthRecord | Refused {
    const { user: name } = change;
    const user = this._users.get(name);
    if (change.type === "user-add") {
      if (user !== undefined) return refuse("user-exists");
      const { passwordHash } = change;
      return this.withUsers([...this.users, { name, roles: [], passwordHash, since: this.revision + 1 }]);
    }
    const isRootNeeded = this.isEnabled && name === ROOT;
    if (change.type === "user-delete" && isRootNeeded) return refuse("root-is-needed");
    if (change.type === "user-revoke" && isRootNeeded && change.role === ROOT) return refuse("root-is-needed");
    if (user === undefined) return refuse("user-not-found");
    const others = this.users.filter((other) => other !== user);
    switch (change.type) {
      case "user-delete":
        return this.withUsers(others);
      case "user-password": {
        // As in etcd, a user who signs in by certificate only doesn't get a password this way.
        const passwordHash = user.passwordHash === undefined ? undefined : change.passwordHash;
        return this.withUsers([...others, { ...user, passwordHash, since: this.revision + 1 }]);
      }
      case "user-grant":
        if (change.role !== ROOT && !this._roles.has(change.role)) return refuse("role-not-found");
        if (user.roles.includes(change.role)) return this.record;
        return this.withUsers([...others, { ...user, roles: [...user.roles, change.role].sort() }]);
      default:
        if (!user.roles.includes(change.role)) return refuse("role-not-granted");
        return this.withUsers([...others, { ...user, roles: user.roles.filter((role) => role !== change.role) }]);
    }
  }

  private withRole(change: Exclude<Extract<AuthChange, { readonly role: string }>, { readonly user: string }>) {
    const { role: name } = change;
    const role = this._roles.get(name);
    if (change.type === "role-add") {
      return role === undefined ? this.withRoles([...this.roles, { name, permissions: [] }]) : refuse("role-exists");
    }
    if (change.type === "role-delete" && this.isEnabled && name === ROOT) return refuse("root-is-needed");
    if (role === undefined) return refuse("role-not-found");
    const others = this.roles.filter((other) => other !== role);
    if (change.type === "role-delete") {
      const users = this.users.map((user) => ({ ...user, roles: user.roles.filter((held) => held !== name) }));
      return this.next({ roles: others, users });
    }
    const rest = role.permissions.filter((permission) => !isSameRange(permission, change.permission));
    if (change.type === "role-revoke") {
      if (rest.length === role.permissions.length) return refuse("permission-not-granted");
      return this.withRoles([...others, { name, permissions: rest }]);
    }
    return this.withRoles([...others, { name, permissions: [...rest, change.permission].sort(byKey) }]);
  }

  private withUsers(users: readonly User[]): AuthRecord {
    return this.next({ users: users.toSorted(byName) });
  }

  private withRoles(roles: readonly AuthRole[]): AuthRecord {
    return this.next({ roles: roles.toSorted(byName) });
  }

  /** Returns a copy of the record with `change` applied and the revision incremented. */
  private next(change: Partial<AuthRecord>): AuthRecord {
    return { ...this.record, ...change, revision: this.revision + 1 };
  }

  /** Rebuilds the lookup maps from the record. */
  private rebuildIndexes(): void {
    this._users.clear();
    this._roles.clear();
    this.grants.clear();
    for (const user of this.users) this._users.set(user.name, user);
    for (const role of this.roles) this._roles.set(role.name, role);
  }
}

const byName = (a: { readonly name: string }, b: { readonly name: string }): number => (a.name < b.name ? -1 : 1);

const byKey = (a: KeyPermission, b: KeyPermission): number => {
  const one = keyInterval(a.key, a.rangeEnd).from;
  const other = keyInterval(b.key, b.rangeEnd).from;
  if (one === other) return 0;
  return one < other ? -1 : 1;
};

function isSameRange(one: KeyPermission, other: KeyPermission): boolean {
  const a = keyInterval(one.key, one.rangeEnd);
  const b = keyInterval(other.key, other.rangeEnd);
  return a.from === b.from && a.to === b.to;
}
