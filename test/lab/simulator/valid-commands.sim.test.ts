// Tests that any command that passes validation can be applied in any state: on the proposing member, on members that
// decode it from the log, and after a restart. Unlike the simulator's calls, these commands use extreme numbers and
// strings.
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { type AuthChange, NO_SUCH_USER, PERMISSION_TYPES } from "../../../src/db/auth/index.ts";
import { checkLeaseGrant, type TxnRequest } from "../../../src/db/mvcc/index.ts";
import { type MemberCommand, NEWEST_VERSION } from "../../../src/db/replica/index.ts";
import { KEYS, rangeRequest, command as storeCommand, txnRequest } from "../../db/mvcc/arbitraries.ts";
import type { Cluster } from "../../db/replica/cluster.ts";
import { bytes, followerOf, requireSameStores, started } from "../../db/replica/scenario.ts";

const seed = Number(process.env["KEELSON_SEED"] ?? 20261228);
const replay = `KEELSON_SEED=${seed} node --test test/lab/simulator/valid-commands.sim.test.ts`;

const number = fc.constantFrom(0, 1, 2, -1, 2 ** 32, 9e9, 2 ** 53, 2 ** 63, -(2 ** 63));
const leaseId = fc.constantFrom(0n, 1n, 2n, -1n, 2n ** 63n - 1n, -(2n ** 63n));
/** No machine has these ids, so the cluster keeps its majority. */
const stranger = fc.constantFrom(0n, 0xffn, 2n ** 64n - 1n);
const memberId = fc.oneof(stranger, fc.constantFrom(1n, 2n));
const text = fc.constantFrom("root", "root", "ann", "", "\0", "\u{feff}ann", "\u{1f600}", "\ud800", "é".repeat(200));
const texts = fc.array(text, { maxLength: 2 });
const key = fc.constantFrom(...KEYS, bytes(""), bytes("\0"));
const permission = fc.record({ type: fc.constantFrom(...PERMISSION_TYPES), key, rangeEnd: key });
const passwordHash = fc.option(text, { nil: undefined });

/** The field generators for each type of a union. A new type without generators is a compile error. */
type Fields<Union extends { readonly type: string }> = {
  readonly [Each in Union as Each["type"]]: {
    readonly [Name in keyof Omit<Each, "type" | "by">]: fc.Arbitrary<Each[Name]>;
  };
};

function unionOf<Union extends { readonly type: string }>(table: Fields<Union>): fc.Arbitrary<Union> {
  const records = Object.entries<object>(table).map(([type, fields]) =>
    fc.record({ type: fc.constant(type), ...fields }),
  );
  return fc.oneof(...records) as fc.Arbitrary<Union>;
}

const change = unionOf<AuthChange>({
  enable: { tokenKey: key },
  disable: {},
  "token-key": { tokenKey: key },
  "rotate-token-key": { tokenKey: key },
  "user-add": { user: text, passwordHash },
  "user-password": { user: text, passwordHash },
  "user-delete": { user: text },
  "user-grant": { user: text, role: text },
  "user-revoke": { user: text, role: text },
  "role-add": { role: text },
  "role-delete": { role: text },
  "role-grant": { role: text, permission },
  "role-revoke": { role: text, permission },
});

const extremeTxn = fc
  .tuple(txnRequest, rangeRequest, fc.record({ limit: number, revision: number, maxModRevision: number }))
  .map(([request, range, numbers]): TxnRequest => {
    return { ...request, success: [...request.success, { type: "range", request: { ...range, ...numbers } }] };
  });

const history = fc.record({ id: memberId, beganAtMs: fc.nat(), compactsByDefault: fc.boolean() });

const extremeCommand = unionOf<MemberCommand>({
  put: { request: fc.record({ key: fc.constantFrom(...KEYS), value: key, lease: leaseId }) },
  "delete-range": { request: fc.record({ key: fc.constantFrom(...KEYS), rangeEnd: key, prevKv: fc.boolean() }) },
  increment: {
    request: fc.record(
      {
        key: fc.constantFrom(...KEYS),
        delta: number.filter(Number.isSafeInteger),
        expiry: fc.record({ lease: leaseId.filter((id) => id !== 0n), ttlSeconds: fc.constantFrom(1, 9e9) }),
      },
      { requiredKeys: ["key", "delta"] },
    ),
  },
  txn: { request: extremeTxn },
  compact: { revision: number },
  "lease-grant": {
    id: leaseId,
    ttlSeconds: number.filter((ttlSeconds) => checkLeaseGrant({ ttlSeconds }) === undefined),
  },
  "lease-revoke": { id: leaseId },
  "lease-expire": { timeMs: fc.nat(), countMax: fc.nat(3), orphans: fc.array(leaseId, { maxLength: 2 }) },
  "lease-checkpoint": { checkpoints: fc.tuple(fc.record({ id: leaseId, remainingSeconds: fc.constantFrom(0, 9e9) })) },
  "member-add": { id: fc.constantFrom(1n, 4n), peerUrls: texts, isLearner: fc.boolean() },
  "member-remove": { id: fc.oneof(stranger, fc.constant(4n)) },
  "member-promote": { id: memberId },
  "member-update": { id: memberId, peerUrls: texts },
  "member-publish": { id: memberId, name: text, clientUrls: texts },
  bootstrap: { members: fc.tuple(fc.record({ id: memberId, name: text, peerUrls: texts, clientUrls: texts })) },
  "cluster-version": { version: fc.nat(NEWEST_VERSION) },
  "begin-history": { history },
  alarm: {
    action: fc.constantFrom("activate", "deactivate"),
    alarm: fc.record({ memberId, type: fc.constantFrom("nospace", "corrupt") }),
  },
  auth: { change },
});

const user = fc.record({ name: text, since: fc.constantFrom(2, 3, NO_SUCH_USER) });
const signedCommand = fc
  .tuple(
    fc.oneof(storeCommand, extremeCommand, fc.record({ type: fc.constant("auth" as const), change })),
    fc.oneof(fc.constantFrom("cluster", "cluster", undefined), user),
  )
  .map(([command, by]): MemberCommand => ({ ...command, by }));

/** The cluster's ledger requires consecutive revisions before each compaction, so a raise comes last. */
const commandSequence = fc
  .tuple(fc.array(signedCommand, { minLength: 1, maxLength: 80, size: "max" }), history, fc.nat())
  .map(([commands, begun, revision]): MemberCommand[] => [
    ...commands,
    { type: "begin-history", history: begun, revision, by: "cluster" },
  ]);

/** Creates the root user, so that a generated `enable` command can succeed. */
const ROOT: readonly AuthChange[] = [
  { type: "user-add", user: "root", passwordHash: undefined },
  { type: "user-grant", user: "root", role: "root" },
];

function restartAll(cluster: Cluster): void {
  const hosts = cluster.up;
  for (const host of hosts) host.crash();
  for (const host of hosts) host.start();
  cluster.awaitLeader();
}

test(`every valid command applies identically on all members, in any state (${replay})`, async () => {
  const property = fc.property(commandSequence, (commands) => {
    const cluster = started();
    const follower = followerOf(cluster);
    for (const each of ROOT) cluster.propose(follower, { type: "auth", change: each });
    for (const command of commands) assert.notEqual(cluster.propose(follower, command).type, "indeterminate");
    requireSameStores(cluster);
    restartAll(cluster);
    requireSameStores(cluster);
  });
  await fc.assert(property, { seed, numRuns: Number(process.env["KEELSON_RUNS"] ?? 100) });
});
