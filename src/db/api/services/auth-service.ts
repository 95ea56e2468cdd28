// etcdserverpb.Auth: users, roles, permissions, and signing in.
import { create, type DescMessage, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import type { Steps } from "../../../base/index.ts";
import { RpcError } from "../../../protocol/etcd/index.ts";
import {
  Auth,
  Permission_Type,
  type Permission as PermissionMessage,
  type PermissionSchema,
  Tokens,
} from "../../../protocol/etcd/proto/index.ts";
import { type AuthChange, type KeyPermission, PERMISSION_TYPES, ROOT, type User } from "../../auth/index.ts";
import type { MemoryMeter } from "../../mvcc/index.ts";
import { keyInterval, spanOf } from "../../mvcc/index.ts";
import { authError, requireAuth } from "../access/authorization.ts";
import { currentPrincipal } from "../access/caller.ts";
import { issueJwt } from "../access/jwt.ts";
import { decodePasswordHash, Passwords } from "../access/passwords.ts";
import { issueToken } from "../access/tokens.ts";
import type { Member } from "../member.ts";
import type { ApiContext } from "../options.ts";
import { type BoundMethod, bind, type Call, Encoded } from "../service.ts";
import { type HeaderInit, headerOf } from "./headers.ts";
import { readStore } from "./read-store.ts";
import { unwrapResult } from "./refusals.ts";

const TOKEN_KEY_BYTES = 32;
/** The root role may access every key, regardless of its stored permissions. */
const ALL_KEYS: KeyPermission = { type: "readwrite", key: new Uint8Array(0), rangeEnd: new Uint8Array([0]) };

interface NewPassword {
  readonly password: string;
  readonly hashedPassword: string;
}

export function authService(member: Member, { host, bcryptCost, jwt }: ApiContext): readonly BoundMethod[] {
  const passwords = new Passwords(host, { cost: bcryptCost });
  const baseResponse = (): { readonly header: HeaderInit } => ({ header: headerOf(member) });
  const applyChange = async (authChange: AuthChange, call: Call) => {
    await member.changeUsers({ type: "auth", change: authChange, by: currentPrincipal(call, member.auth) });
    return baseResponse();
  };
  /** A linearizable read whose response may be large. */
  const readList = async <Schema extends DescMessage>(
    schema: Schema,
    call: Call,
    respond: () => MessageInitShape<Schema>,
  ) => {
    await member.linearize();
    return unwrapResult(
      await readStore(member, host.scheduler, (_store, meter) => encoding(schema, respond, meter), call),
    );
  };
  const userOf = (call: Call): User | undefined => {
    const principal = currentPrincipal(call, member.auth);
    return typeof principal === "object" ? member.auth.user(principal.name) : undefined;
  };
  /** As in etcd, a password takes precedence over a hash. */
  const hashOf = async ({ password, hashedPassword }: NewPassword): Promise<string> =>
    password === "" && hashedPassword !== "" ? decodePasswordHash(hashedPassword) : passwords.hash(password);
  const extensionMethods = bind(Tokens, {
    rotateKey: (_request, call) =>
      applyChange({ type: "rotate-token-key", tokenKey: host.randomBytes(TOKEN_KEY_BYTES) }, call),
  });
  const etcdMethods = bind(Auth, {
    authEnable: (_request, call) => applyChange({ type: "enable", tokenKey: host.randomBytes(TOKEN_KEY_BYTES) }, call),
    authDisable: (_request, call) => applyChange({ type: "disable" }, call),
    async authStatus() {
      await member.linearize();
      return { ...baseResponse(), enabled: member.auth.isEnabled, authRevision: BigInt(member.auth.revision) };
    },
    async authenticate({ name, password }, call) {
      const token = await signIn(member, { name, password, call }, { passwords, jwt, host });
      return { ...baseResponse(), token };
    },
    async userAdd({ name, options, ...newPassword }, call) {
      if (name === "") throw new RpcError("invalid-argument", "etcdserver: user name is empty");
      const passwordHash = options?.noPassword === true ? undefined : await hashOf(newPassword);
      return applyChange({ type: "user-add", user: name, passwordHash }, call);
    },
    userGet: ({ name }, call) =>
      readList(Auth.method.userGet.output, call, () => {
        requireAuth(member, call, userOf(call)?.name === name ? "user" : "root");
        return { ...baseResponse(), roles: [...requireFound(member.auth.user(name), "user").roles] };
      }),
    userList: (_request, call) =>
      readList(Auth.method.userList.output, call, () => {
        requireAuth(member, call, "root");
        return { ...baseResponse(), users: member.auth.users.map(({ name }) => name) };
      }),
    userDelete: ({ name }, call) => applyChange({ type: "user-delete", user: name }, call),
    async userChangePassword({ name, ...newPassword }, call) {
      const passwordHash =
        newPassword.password === "" && newPassword.hashedPassword === "" ? "" : await hashOf(newPassword);
      // Applying the command would leave such a user without a password, and report success.
      await member.linearize();
      requireAuth(member, call, "root");
      if (requireFound(member.auth.user(name), "user").passwordHash === undefined) throw noPasswordError(name);
      return applyChange({ type: "user-password", user: name, passwordHash }, call);
    },
    userGrantRole: ({ user, role }, call) => applyChange({ type: "user-grant", user, role }, call),
    userRevokeRole: ({ name, role }, call) => applyChange({ type: "user-revoke", user: name, role }, call),
    async roleAdd({ name }, call) {
      if (name === "") throw new RpcError("invalid-argument", "etcdserver: role name is empty");
      return applyChange({ type: "role-add", role: name }, call);
    },
    roleGet: ({ role: name }, call) =>
      readList(Auth.method.roleGet.output, call, () => {
        requireAuth(member, call, userOf(call)?.roles.includes(name) === true ? "user" : "root");
        const { permissions } = requireFound(member.auth.role(name), "role");
        return { ...baseResponse(), perm: (name === ROOT ? [ALL_KEYS] : permissions).map(permissionMessage) };
      }),
    roleList: (_request, call) =>
      readList(Auth.method.roleList.output, call, () => {
        requireAuth(member, call, "root");
        return { ...baseResponse(), roles: member.auth.roles.map(({ name }) => name) };
      }),
    roleDelete: ({ role }, call) => applyChange({ type: "role-delete", role }, call),
    roleGrantPermission: ({ name, perm }, call) =>
      applyChange({ type: "role-grant", role: name, permission: parsePermission(perm) }, call),
    roleRevokePermission: ({ role, key, rangeEnd }, call) =>
      applyChange({ type: "role-revoke", role, permission: { type: "read", key, rangeEnd } }, call),
  });
  return [...etcdMethods, ...extensionMethods];
}

/** Builds and encodes a response in one step. */
// biome-ignore lint/correctness/useYield: a read with one step
function* encoding<Schema extends DescMessage>(
  schema: Schema,
  respond: () => MessageInitShape<Schema>,
  meter: MemoryMeter,
): Steps<Encoded> {
  const bytes = toBinary(schema, create(schema, respond()));
  meter.bytes += bytes.length;
  return Encoded.whole([bytes]);
}

/** Verifies a password and issues a token. The error doesn't reveal whether the name or the password was wrong. */
async function signIn(
  member: Member,
  { name, password, call }: { readonly name: string; readonly password: string; readonly call: Call },
  { passwords, jwt, host }: Pick<ApiContext, "jwt" | "host"> & { readonly passwords: Passwords },
): Promise<string> {
  await member.linearize();
  for (;;) {
    if (!member.auth.isEnabled) throw authError("not-enabled");
    const user: User | undefined = member.auth.user(name);
    const hashes = { passwordHash: user?.passwordHash, users: member.auth.users };
    if (!(await passwords.verify(name, hashes, password, call)) || user === undefined) {
      throw new RpcError("invalid-argument", "etcdserver: authentication failed, invalid user ID or password");
    }
    // A cluster that was restored from a backup has no key yet.
    if (member.auth.tokenKey.length === 0) {
      const change = { type: "token-key", tokenKey: host.randomBytes(TOKEN_KEY_BYTES) } as const;
      await member.changeUsers({ type: "auth", change, by: "cluster" });
    }
    const { auth } = member;
    // A JWT carries the current revision, so the password must not have changed while it was verified.
    if (auth.tokenKey.length === 0 || auth.user(name)?.since !== user.since) continue;
    return jwt === undefined ? issueToken(user, member, host) : issueJwt(user, auth, jwt, host);
  }
}

function noPasswordError(name: string): RpcError {
  const remedy =
    name === ROOT
      ? "disable authentication, delete root, and add it again with a password"
      : "delete the user, and add it again with a password";
  return new RpcError(
    "failed-precondition",
    `cannot set the password of user ${name}, which was created without a password: ${remedy}`,
  );
}

function requireFound<Known>(found: Known | undefined, kind: "user" | "role"): Known {
  if (found === undefined) throw authError(`${kind}-not-found`);
  return found;
}

function parsePermission(permission: PermissionMessage | undefined): KeyPermission {
  if (permission === undefined) throw new RpcError("invalid-argument", "etcdserver: permission not given");
  const type = PERMISSION_TYPES[permission.permType];
  const { from, end } = spanOf(keyInterval(permission.key, permission.rangeEnd));
  if (type === undefined || from === "" || from >= end)
    throw new RpcError("invalid-argument", "etcdserver: invalid auth management");
  return { type, key: permission.key, rangeEnd: permission.rangeEnd };
}

function permissionMessage({ type, key, rangeEnd }: KeyPermission): MessageInitShape<typeof PermissionSchema> {
  const { READ, WRITE, READWRITE } = Permission_Type;
  return { permType: { read: READ, write: WRITE, readwrite: READWRITE }[type], key, rangeEnd };
}
