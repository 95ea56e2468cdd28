// The data that makes the responses in the table of calls large.
import { randomBytes } from "node:crypto";
import { Auth, Election, KV, Lease } from "../../../src/protocol/etcd/proto/index.ts";
import { inParallel } from "../../support/in-parallel.ts";
import type { Fixture, LimitedMember } from "./limited-member.ts";

export const MB = 1_000_000;
/** Just below the default request limit. */
export const LARGE = Buffer.alloc(1.5 * MB, "x");
export const LARGE_TEXT = LARGE.toString();
export const LARGE_KEY = Buffer.from("large");
export const ELECTION = Buffer.from("election");
export const ROOT_LOGIN = { name: "root", password: "secret" };
/** The lease of `leasedKeys`, `leader` and `oneLease`. The IDs of `leases` start at 1. */
export const LEASE = 100_000n;
/** The user who has all roles of `accounts`, and the role that has all its permissions. */
export const ACCOUNT = accountName(0);

const VALUE_BYTES = 10_000;
const LEASES = 5000;
const ACCOUNTS = 100;

export function prefix(name: string): { readonly key: Buffer; readonly rangeEnd: Buffer } {
  return { key: Buffer.from(`${name}/`), rangeEnd: Buffer.from(`${name}0`) };
}

export function count(length: number): number[] {
  return Array.from({ length }, (_, index) => index);
}

/** Stores values of 10 kB under `prefix(name)`. */
export function valuesUnder(name: string, megabytes: number): Fixture {
  return (member) =>
    putAll(member, (megabytes * MB) / VALUE_BYTES, (index) => ({
      key: Buffer.from(`${name}/${index}`),
      value: randomBytes(VALUE_BYTES),
    }));
}

export const VALUES = prefix("values");
export const values = valuesUnder("values", 20);

export const largeValue: Fixture = (member) => member.call(KV.method.put, { key: LARGE_KEY, value: LARGE });

export const oneLease: Fixture = (member) => member.call(Lease.method.leaseGrant, { ID: LEASE, TTL: 3600n });

export const leases: Fixture = (member) =>
  inParallel(200, count(LEASES), async (index) => {
    await member.call(Lease.method.leaseGrant, { ID: BigInt(index + 1), TTL: 3600n });
  });

/** Attaches 2 MB of keys to one lease. */
export const leasedKeys: Fixture = async (member) => {
  await member.load(oneLease);
  await putAll(member, 2000, (index) => ({ key: Buffer.from(`leased/${index}`.padEnd(1000, "x")), lease: LEASE }));
};

/** Elects a leader with a large value. */
export const leader: Fixture = async (member) => {
  await member.load(oneLease);
  await member.call(Election.method.campaign, { name: ELECTION, lease: LEASE, value: LARGE });
};

/** Users, roles and permissions whose lists take 1 MB each. Long names are much cheaper to create than many. */
export const accounts: Fixture = async (member) => {
  const { userAdd, roleAdd, userGrantRole, roleGrantPermission } = Auth.method;
  for (const name of count(ACCOUNTS).map(accountName)) {
    await Promise.all([member.call(userAdd, { name, options: { noPassword: true } }), member.call(roleAdd, { name })]);
    await Promise.all([
      member.call(userGrantRole, { user: ACCOUNT, role: name }),
      member.call(roleGrantPermission, { name: ACCOUNT, perm: { key: Buffer.from(name) } }),
    ]);
  }
};

/** Enables authentication, so a row that needs this fixture is destructive. */
export const authentication: Fixture = async (member) => {
  await member.call(Auth.method.userAdd, ROOT_LOGIN);
  await member.call(Auth.method.roleAdd, { name: "root" });
  await member.call(Auth.method.userGrantRole, { user: "root", role: "root" });
  await member.call(Auth.method.authEnable, {});
  member.token = (await member.call(Auth.method.authenticate, ROOT_LOGIN)).token;
};

function accountName(index: number): string {
  return `account-${index}-`.padEnd(10_000, "x");
}

/** `total` must be a multiple of 100. */
async function putAll(
  member: LimitedMember,
  total: number,
  put: (index: number) => { key: Buffer; value?: Buffer; lease?: bigint },
): Promise<void> {
  for (let first = 0; first < total; first += 100) {
    const success = count(100).map((index) => ({
      request: { case: "requestPut" as const, value: put(first + index) },
    }));
    await member.call(KV.method.txn, { success });
  }
}
