import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteReader, ByteWriter } from "../../base/index.ts";
import { BoltFile, MemoryEngine, Store } from "../mvcc/index.ts";
import { readAccessOf } from "./accesses.ts";
import { type AuthChange, NO_SUCH_USER, type Principal } from "./auth-change.ts";
import { NO_USERS, readPrincipal, writePrincipal, writeRecord } from "./auth-codec.ts";
import { AUTH_META_KEY, AuthState } from "./auth-state.ts";
import { authBucketsOf, restoreUsers } from "./backup.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const APP = { type: "readwrite", key: bytes("app/"), rangeEnd: bytes("app0") } as const;
const CHANGES: readonly AuthChange[] = [
  { type: "user-add", user: "root", passwordHash: "$2a$04$hash" },
  { type: "user-grant", user: "root", role: "root" },
  { type: "user-add", user: "certificate", passwordHash: undefined },
  { type: "role-add", role: "app" },
  { type: "role-grant", role: "app", permission: APP },
  { type: "role-grant", role: "app", permission: { type: "read", key: bytes("é"), rangeEnd: bytes("") } },
  { type: "user-grant", user: "certificate", role: "app" },
  { type: "enable", tokenKey: bytes("a key") },
];

function withUsers(): { readonly store: Store; readonly auth: AuthState } {
  const store = new Store(new MemoryEngine());
  const auth = new AuthState(store);
  for (const change of CHANGES) assert.deepEqual(auth.apply({ type: "auth", change, by: "cluster" }), { type: "auth" });
  return { store, auth };
}

test("AuthState reloads the same users, roles and token key from its store", () => {
  const { store, auth } = withUsers();
  const again = new AuthState(store);
  const shown = ({ users, roles, revision, isEnabled, tokenKey }: AuthState) => [
    users,
    roles,
    revision,
    isEnabled,
    tokenKey,
  ];
  assert.deepEqual(shown(again), shown(auth));
});

function backupOf({ store, auth }: ReturnType<typeof withUsers>): Buffer {
  store.commit(1);
  return Buffer.concat([...store.backup(authBucketsOf(auth)).chunks]);
}

function restoredFrom(file: Buffer): AuthState {
  const copy = new Store(new MemoryEngine());
  const content = new BoltFile((at, length) => file.subarray(at, at + length));
  restoreUsers(copy, (bucket) => content.rows(bucket));
  return new AuthState(copy);
}

test("a backup includes users and roles but not the token key, and a restore invalidates old tokens", () => {
  const { store, auth } = withUsers();
  const file = backupOf({ store, auth });
  assert.equal(file.includes("a key"), false);
  const restored = restoredFrom(file);
  assert.deepEqual(
    restored.users,
    auth.users.map((user) => ({ ...user, since: auth.revision + 1 })),
  );
  assert.deepEqual(restored.roles, auth.roles);
  assert.deepEqual([restored.isEnabled, restored.revision, restored.tokenKey.length], [true, auth.revision + 1, 0]);
});

test("a restore advances the auth revision even if all users were deleted, so old tokens stay invalid", () => {
  const { store, auth } = withUsers();
  const changes: readonly AuthChange[] = [
    { type: "disable" },
    { type: "user-delete", user: "root" },
    { type: "user-delete", user: "certificate" },
    { type: "role-delete", role: "app" },
  ];
  for (const change of changes) auth.apply({ type: "auth", change, by: "cluster" });
  assert.deepEqual([auth.users, auth.roles], [[], []]);
  assert.equal(restoredFrom(backupOf({ store, auth })).revision, auth.revision + 1);
});

test("a backup stores user and role names in byte order", () => {
  const auth = new AuthState(new Store(new MemoryEngine()));
  const names = ["a", "Ａ", "😀"];
  for (const name of names.toReversed()) {
    auth.apply({ type: "auth", change: { type: "user-add", user: name, passwordHash: "" }, by: "cluster" });
    auth.apply({ type: "auth", change: { type: "role-add", role: name }, by: "cluster" });
  }
  const [, ...buckets] = authBucketsOf(auth);
  for (const { name, rows } of buckets)
    assert.deepEqual(
      [...rows].map(([key]) => new TextDecoder().decode(key)),
      names,
      name,
    );
});

test("a rejected or no-op auth change does not advance the auth revision", () => {
  const { auth } = withUsers();
  const { revision } = auth;
  const apply = (change: AuthChange) => auth.apply({ type: "auth", change, by: "cluster" });
  assert.deepEqual(apply({ type: "user-add", user: "root", passwordHash: "" }), { refused: "user-exists" });
  assert.deepEqual(apply({ type: "user-grant", user: "root", role: "root" }), { type: "auth" });
  assert.deepEqual(apply({ type: "role-revoke", role: "app", permission: { ...APP, rangeEnd: bytes("b") } }), {
    refused: "permission-not-granted",
  });
  assert.equal(auth.revision, revision);
  assert.deepEqual(auth.apply({ type: "auth", change: { type: "disable" } }), { refused: "not-signed-in" });
});

test("no user principal is encoded like the cluster principal", () => {
  const written = (principal: Principal): ByteReader => {
    const writer = new ByteWriter(16);
    writePrincipal(writer, principal);
    return new ByteReader(writer.finish());
  };
  const principals: readonly Principal[] = [
    "cluster",
    { name: "", since: 1 },
    { name: "cluster", since: NO_SUCH_USER },
  ];
  for (const principal of principals) assert.deepEqual(readPrincipal(written(principal)), principal);
  assert.throws(() => written({ name: "root", since: 0 }));
});

/** Checks a read of "app/a" by the user "certificate", who has the role "app". Returns the rejection, if any. */
function refusalOfRead(auth: AuthState): string | undefined {
  const user = { name: "certificate", since: auth.user("certificate")?.since ?? 0 };
  return auth.refusalOf(user, readAccessOf({ key: bytes("app/a") }));
}

function change(auth: AuthState, ...changes: readonly AuthChange[]): void {
  for (const change of changes) assert.deepEqual(auth.apply({ type: "auth", change, by: "cluster" }), { type: "auth" });
}

test("revoking a permission from a role takes effect immediately, even if it was cached", () => {
  const { auth } = withUsers();
  assert.equal(refusalOfRead(auth), undefined);
  change(auth, { type: "role-revoke", role: "app", permission: APP });
  assert.equal(refusalOfRead(auth), "permission-denied");
});

test("recreating a deleted role does not grant it to its former users", () => {
  const { auth } = withUsers();
  change(auth, { type: "role-delete", role: "app" });
  change(auth, { type: "role-add", role: "app" }, { type: "role-grant", role: "app", permission: APP });
  assert.equal(refusalOfRead(auth), "permission-denied");
});

test("a password change invalidates the user's existing principal", () => {
  const { auth } = withUsers();
  const root = { name: "root", since: auth.user("root")?.since ?? 0 };
  assert.equal(auth.refusalUnlessRoot(root), undefined);
  change(auth, { type: "user-password", user: "root", passwordHash: "$2a$04$other" });
  assert.equal(auth.refusalUnlessRoot(root), "principal-stale");
});

test("users and roles are encoded once per commit, and no hash or read misses a change", (t) => {
  const observers: readonly ((store: Store) => unknown)[] = [
    (store) => store.hash(),
    (store) => store.deferHash().hash,
    (store) => store.getMeta(AUTH_META_KEY),
    (store) => {
      store.commit(1);
      return [...store.snapshot()];
    },
  ];
  for (const observe of observers) {
    const { store, auth } = withUsers();
    const putMeta = t.mock.method(store, "putMeta");
    for (const role of ["c", "a", "b"]) change(auth, { type: "role-add", role });
    const { isEnabled, revision, tokenKey, users, roles } = auth;
    const eager = new Store(new MemoryEngine());
    eager.putMeta(AUTH_META_KEY, writeRecord({ isEnabled, revision, tokenKey, users, roles }));
    assert.equal(store.pendingWrites, eager.pendingWrites);
    assert.deepEqual(observe(store), observe(eager));
    assert.equal(putMeta.mock.callCount(), 1);
  }
});

test("restored lists keep their stored order until a change sorts them", () => {
  const store = new Store(new MemoryEngine());
  const users = ["a", "Ａ", "😀"].map((name) => ({ name, roles: ["a"], passwordHash: "", since: 1 }));
  const roles = users.map(({ name }) => ({ name, permissions: [] }));
  store.putMeta(AUTH_META_KEY, writeRecord({ ...NO_USERS, users, roles }));
  const auth = new AuthState(store);
  const names = () => [auth.users, auth.roles].map((list) => list.map(({ name }) => name).join(""));
  change(auth, { type: "role-delete", role: "a" });
  assert.deepEqual(names(), ["aＡ😀", "Ａ😀"]);
  change(auth, { type: "user-delete", user: "a" }, { type: "role-add", role: "b" });
  assert.deepEqual(names(), ["😀Ａ", "b😀Ａ"]);
});

test("only a change that can take access away advances restrictedAt", () => {
  const { auth } = withUsers();
  assert.equal(auth.restrictedAt, 1);
  const restrictions: readonly AuthChange[] = [
    { type: "role-grant", role: "app", permission: { ...APP, type: "write" } },
    { type: "role-revoke", role: "app", permission: APP },
    { type: "user-revoke", user: "certificate", role: "app" },
    { type: "user-password", user: "root", passwordHash: "" },
    { type: "user-delete", user: "certificate" },
    { type: "role-delete", role: "app" },
    { type: "rotate-token-key", tokenKey: bytes("another key") },
    { type: "disable" },
  ];
  for (const restriction of restrictions) {
    change(auth, restriction);
    assert.equal(auth.restrictedAt, auth.revision, restriction.type);
  }
});
