// The keys of a run, its users, and their permissions.
import type { Client, Credentials } from "../../client/index.ts";

/** The prefixes of the keys that calls read and write. */
export const KEY_PREFIXES = ["ann/", "bob/"] as const;
export type KeyPrefix = (typeof KEY_PREFIXES)[number];

/** The names of the lock and the election, and the prefix of the keys with a lease of their own. */
export const LOCK_NAME = "leased/lock";
export const ELECTION_NAME = "leased/election";
export const LEASED_PREFIX = "leased/";
/**
 * Every explicit deletion of a key with a TTL also writes the key plus this suffix, in the same revision. That lets the
 * checker distinguish deletion from expiry.
 */
export const DELETION_SUFFIX = "/deleted";
/** Each key under this prefix is changed by only one caller. */
export const PRIVATE_PREFIX = "private/";
/** The keys of transactions and jobs, which all apps change. */
export const SHARED_PREFIX = "shared/";
export const COUNTER_KEY = `${SHARED_PREFIX}counter`;
export const ACCOUNT_PREFIX = `${SHARED_PREFIX}account/`;
/** Written under the lock. The value is the holder's key and its fence, joined by "@". */
export const FENCED_KEY = "fenced";
/** Only root may access it. It is written before the first user exists. */
export const SECRET_KEY = "secret";

export type RunUser = "root" | "ann" | "bob";

/** The permission that a call requires. */
export interface PrefixAccess {
  readonly keyPrefix: KeyPrefix;
  readonly type: "read" | "write";
}

/** The operator occasionally grants ann's role to bob, and then revokes it. */
export const TEMPORARY_GRANT = { user: "bob", role: "ann" } as const;

/** An independent specification of the permissions, for the checkers. "on loan" means only while bob has ann's role. */
export function whenPermitted(user: RunUser, { keyPrefix, type }: PrefixAccess): "always" | "on loan" | "never" {
  if (user === "root" || keyPrefix === `${user}/`) return "always";
  if (user === "bob") return "on loan";
  return type === "read" ? "always" : "never";
}

export function keysWithPrefix(keyPrefix: KeyPrefix): readonly string[] {
  return ["x", "y", "z"].map((name) => keyPrefix + name);
}

export function credentialsFor(user: RunUser): Credentials {
  return { user, password: `password of ${user}` };
}

/** Creates the users and their roles, and turns authentication on. */
export async function enableUsers({ auth }: Client): Promise<void> {
  const create = async (user: RunUser): Promise<void> => {
    await Promise.all([auth.addUser(user, credentialsFor(user).password), auth.addRole(user)]);
    const prefixes = user === "root" ? [] : [`${user}/`, LEASED_PREFIX, PRIVATE_PREFIX, SHARED_PREFIX, FENCED_KEY];
    await Promise.all([
      auth.grantRole(user, user),
      ...prefixes.map((prefix) => auth.grant(user, "readwrite", prefix, { prefix: true })),
    ]);
  };
  await Promise.all([create("root"), create("ann"), create("bob")]);
  await auth.grant("ann", "read", "bob/", { prefix: true });
  await auth.enable();
}
