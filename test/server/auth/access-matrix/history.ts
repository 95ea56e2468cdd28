// The history that every cluster of the matrix goes through: marked data in each stage, authentication, and two users
// who lose their rights.
import { hashSync } from "@node-rs/bcrypt";
import {
  Auth,
  Election,
  KV,
  type LeaderKey,
  Lease,
  Permission_Type,
  Tokens,
} from "../../../../src/protocol/etcd/proto/index.ts";
import type { Admin } from "./admin.ts";
import { type DataKind, type Secrets, Stage } from "./secrets.ts";

export const ALL_DATA = { key: Buffer.from("data/"), rangeEnd: Buffer.from("data0") };
/** A key whose name is public, but whose value is secret. */
export const KNOWN_KEY = Buffer.from("data/known");
export const ELECTION = Buffer.from("data/election");
export const LOCK = Buffer.from("data/lock");
export const LEASE = 7n;
/** A user and a role that exist to be read and changed. */
export const SPARE = "spare";
/** Has the role root until it is deleted. */
export const DELETED_USER = { name: "deleted", password: "password of deleted" };
/** Has the role root until that is revoked, and keeps a role for OWN_KEY. */
export const UNPERMITTED_USER = { name: "unpermitted", password: "password of unpermitted" };
const OWN_KEY = Buffer.from("own");
export const BCRYPT_COST = 4;

/** The request targets that differ between clusters. */
export interface Targets {
  readonly electionLeader: LeaderKey | undefined;
  /** A voting follower, if there is one. */
  readonly follower: bigint;
  /** The third member, if there is one. */
  readonly third: bigint;
  readonly unusedPeerUrls: readonly [string, string];
}

export interface History {
  /**
   * Tokens from sign-ins before the revocation. `beforeRotation` is root's, signed with a key that has been replaced.
   */
  readonly tokens: Readonly<Record<"root" | "beforeRotation" | "deleted" | "unpermitted", string>>;
  readonly rootPassword: string;
  readonly electionLeader: LeaderKey | undefined;
}

/** Writes the history. `stageEnded` is awaited after the last write of each stage. */
export async function writeHistory(
  admin: Admin,
  secrets: Secrets,
  stageEnded: (stage: Stage) => Promise<void>,
): Promise<History> {
  await admin.call(Lease.method.leaseGrant, { ID: LEASE, TTL: 3600n });
  await writeData(admin, secrets, Stage.beforeAuth);
  await stageEnded(Stage.beforeAuth);

  const root = { name: "root", password: secrets.mark({ kind: "password" }) };
  await addUsers(admin, [root, DELETED_USER, UNPERMITTED_USER]);
  await admin.call(Auth.method.authEnable, {});
  const signIn = async (user: typeof root) => (await admin.call(Auth.method.authenticate, user)).token;
  const beforeRotation = await signIn(root);
  await admin.call(Tokens.method.rotateKey, {});
  const tokens = {
    beforeRotation,
    root: await signIn(root),
    deleted: await signIn(DELETED_USER),
    unpermitted: await signIn(UNPERMITTED_USER),
  };
  secrets.add({ kind: "root's token" }, Buffer.from(tokens.root));
  await writeData(admin, secrets, Stage.afterAuth);
  await writeUser(admin, secrets, Stage.afterAuth);
  // Confirm that both tokens work, so that a later rejection can only be due to the revocation.
  for (const token of [tokens.deleted, tokens.unpermitted]) await admin.call(KV.method.range, ALL_DATA, token);
  await stageEnded(Stage.afterAuth);

  await admin.call(Auth.method.userDelete, DELETED_USER);
  await admin.call(Auth.method.userRevokeRole, { name: UNPERMITTED_USER.name, role: "root" });
  await admin.call(KV.method.put, { key: OWN_KEY }, tokens.unpermitted);
  const electionLeader = await writeData(admin, secrets, Stage.afterRevocation);
  await writeUser(admin, secrets, Stage.afterRevocation);
  await stageEnded(Stage.afterRevocation);
  return { tokens, rootPassword: root.password, electionLeader };
}

async function addUsers(admin: Admin, roots: readonly { name: string; password: string }[]): Promise<void> {
  for (const user of roots) {
    await admin.call(Auth.method.userAdd, user);
    await admin.call(Auth.method.userGrantRole, { user: user.name, role: "root" });
  }
  await admin.call(Auth.method.userAdd, { name: SPARE, password: SPARE });
  for (const [name, key] of [
    [SPARE, KNOWN_KEY],
    [UNPERMITTED_USER.name, OWN_KEY],
  ] as const) {
    await admin.call(Auth.method.roleAdd, { name });
    await admin.call(Auth.method.roleGrantPermission, { name, perm: { key, permType: Permission_Type.READWRITE } });
    await admin.call(Auth.method.userGrantRole, { user: name, role: name });
  }
}

async function writeData(admin: Admin, secrets: Secrets, stage: Stage): Promise<LeaderKey | undefined> {
  const marked = (kind: DataKind, prefix = ""): Buffer => Buffer.from(prefix + secrets.mark({ kind, stage }));
  await admin.call(KV.method.put, { key: marked("key", "data/"), value: marked("value") });
  await admin.call(KV.method.put, { key: KNOWN_KEY, value: marked("value") });
  await admin.call(KV.method.put, { key: marked("leased key", "data/"), lease: LEASE });
  const campaign = { name: ELECTION, lease: LEASE, value: marked("election value") };
  return (await admin.call(Election.method.campaign, campaign)).leader;
}

async function writeUser(admin: Admin, secrets: Secrets, stage: Stage): Promise<void> {
  const hash = Buffer.from(hashSync("any password", { cost: BCRYPT_COST }));
  secrets.add({ kind: "password hash", stage }, hash);
  const user = { name: secrets.mark({ kind: "user name", stage }), hashedPassword: hash.toString("base64") };
  await admin.call(Auth.method.userAdd, user);
  const role = secrets.mark({ kind: "role name", stage });
  await admin.call(Auth.method.roleAdd, { name: role });
  await admin.call(Auth.method.userGrantRole, { user: SPARE, role });
  const key = Buffer.from(secrets.mark({ kind: "permission", stage }));
  await admin.call(Auth.method.roleGrantPermission, { name: SPARE, perm: { key } });
}
