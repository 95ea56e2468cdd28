// The largest request and the largest response of every RPC and HTTP route, and some loads that combine calls.
//
// A method whose request has only numbers gets a small request. The row "unknown field" covers a padded one.
import { readdirSync, statSync } from "node:fs";
import path from "node:path";
import { SITE_DIRECTORY } from "../../../src/platform/package/site/index.ts";
import {
  Auth,
  Cluster,
  Counters,
  Election,
  Health,
  KV,
  Lease,
  Lock,
  Maintenance,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
  Tokens,
  Watch,
} from "../../../src/protocol/etcd/proto/index.ts";
import { PROBE_PATHS } from "../../../src/server/http/health.ts";
import { encode } from "../../support/wire/protobuf.ts";
import { type Received, type Stall, withPrefix } from "./callers.ts";
import {
  ACCOUNT,
  accounts,
  authentication,
  count,
  ELECTION,
  LARGE,
  LARGE_KEY,
  LARGE_TEXT,
  LEASE,
  largeValue,
  leader,
  leasedKeys,
  leases,
  MB,
  oneLease,
  prefix,
  ROOT_LOGIN,
  VALUES,
  values,
  valuesUnder,
} from "./fixtures.ts";
import type { LimitedMember } from "./limited-member.ts";
import { callRows, getRow, overGrpc, type Row, serviceRows } from "./rows.ts";

const destructive = true;
const NOT_FOUND = /not found/;
const UNKNOWN_MEMBER = 1n;
const SMALL = { request: {}, expect: "all outcomes" } as const;
const SORTED = { ...VALUES, sortTarget: RangeRequest_SortTarget.VALUE, sortOrder: RangeRequest_SortOrder.DESCEND };
const READ_ONLY_TXN = { success: [{ request: { case: "requestRange" as const, value: VALUES } }] };
const LARGE_PUT = { key: LARGE_KEY, value: LARGE, prevKv: true };

function watchOf(value: { key: Buffer; rangeEnd?: Buffer; prevKv?: boolean; startRevision?: bigint }) {
  return { requestUnion: { case: "createRequest" as const, value } };
}

function bytesReceived(total: number): (received: Received) => boolean {
  return ({ bytes }) => bytes >= total;
}

function messagesReceived(total: number): (received: Received) => boolean {
  return ({ messages }) => messages >= total;
}

/** 1.3 MB of the member's own peer URL, so that the request never makes it dial another address. */
function ownPeerUrls({ process }: LimitedMember): string[] {
  return count(55_000).map(() => process.peerUrl);
}

async function leaderKey(member: LimitedMember) {
  const { kv } = await member.call(Election.method.leader, { name: ELECTION });
  if (kv === undefined) throw new Error("the election has no leader");
  return { name: ELECTION, key: kv.key, rev: kv.createRevision, lease: LEASE };
}

const RPC_ROWS: readonly Row[] = [
  ...serviceRows(KV, {
    range: [
      { needs: [values], request: VALUES },
      { label: "sorted by value", needs: [values], request: SORTED },
      { label: "large key", request: { key: LARGE } },
    ],
    rangeStream: [{ needs: [values], request: VALUES }],
    put: [{ needs: [largeValue], request: LARGE_PUT, destructive }],
    deleteRange: [{ needs: [values], request: { ...VALUES, prevKv: true }, expect: "all outcomes", destructive }],
    txn: [
      { label: "read-only", needs: [values], request: READ_ONLY_TXN },
      {
        label: "read and write",
        needs: [values],
        request: { success: [...READ_ONLY_TXN.success, { request: { case: "requestPut", value: LARGE_PUT } }] },
        destructive,
      },
    ],
    compact: [
      {
        needs: [values],
        requestFor: async (member) => {
          const { header } = await member.call(KV.method.deleteRange, VALUES);
          return { revision: header?.revision ?? 0n, physical: true };
        },
        expect: "all outcomes",
        destructive,
      },
    ],
  }),
  ...serviceRows(Watch, {
    watch: [
      {
        label: "history",
        needs: [values],
        request: watchOf({ ...VALUES, startRevision: 1n }),
        until: bytesReceived(20 * MB),
      },
      // The admitted requests can fill the budget, so that none has room for the copies of its key.
      { label: "large key", request: watchOf({ key: LARGE }), until: messagesReceived(1), expect: /too many requests/ },
    ],
  }),
  ...serviceRows(Lease, {
    leaseGrant: [{ request: { TTL: 3600n }, expect: "all outcomes" }],
    leaseRevoke: [{ needs: [leasedKeys], request: { ID: LEASE }, expect: "all outcomes", destructive }],
    leaseKeepAlive: [{ needs: [oneLease], request: { ID: LEASE }, repeat: 10, until: messagesReceived(10) }],
    leaseTimeToLive: [{ needs: [leasedKeys], request: { ID: LEASE, keys: true } }],
    leaseLeases: [{ needs: [leases], request: {} }],
  }),
  ...serviceRows(Cluster, {
    memberAdd: [
      { requestFor: async (member) => ({ peerURLs: ownPeerUrls(member), isLearner: true }), expect: /already exists/ },
    ],
    memberRemove: [{ request: { ID: UNKNOWN_MEMBER }, expect: NOT_FOUND }],
    memberUpdate: [
      { requestFor: async (member) => ({ ID: UNKNOWN_MEMBER, peerURLs: ownPeerUrls(member) }), expect: NOT_FOUND },
    ],
    memberList: [{ ...SMALL, request: { linearizable: true } }],
    memberPromote: [{ request: { ID: UNKNOWN_MEMBER }, expect: NOT_FOUND }],
  }),
  ...serviceRows(Maintenance, {
    alarm: [SMALL],
    status: [SMALL],
    // Cancelled calls of these three methods may continue, and would add to the peak of the next row.
    defragment: [{ needs: [values], request: {}, destructive }],
    hash: [{ needs: [values], request: {}, destructive }],
    hashKV: [{ needs: [values], request: {}, destructive }],
    snapshot: [{ needs: [values], request: {} }],
    moveLeader: [{ request: { targetID: UNKNOWN_MEMBER }, expect: /transferee/ }],
    downgrade: [{ request: { version: LARGE_TEXT }, expect: /not supported/ }],
  }),
  ...serviceRows(Auth, {
    authEnable: [{ ...SMALL, needs: [authentication], destructive }],
    authDisable: [{ ...SMALL, needs: [authentication], destructive }],
    authStatus: [SMALL],
    authenticate: [
      {
        needs: [authentication],
        request: { ...ROOT_LOGIN, password: LARGE_TEXT },
        expect: /authentication failed/,
        destructive,
      },
    ],
    userAdd: [{ request: { name: LARGE_TEXT, password: "secret" }, destructive }],
    userGet: [{ needs: [accounts], request: { name: ACCOUNT } }],
    userList: [{ needs: [accounts], request: {} }],
    userDelete: [{ request: { name: LARGE_TEXT }, expect: NOT_FOUND }],
    userChangePassword: [{ request: { name: LARGE_TEXT, password: "secret" }, expect: NOT_FOUND, destructive }],
    userGrantRole: [{ request: { user: LARGE_TEXT, role: "role" }, expect: NOT_FOUND }],
    userRevokeRole: [{ request: { name: LARGE_TEXT, role: "role" }, expect: NOT_FOUND }],
    roleAdd: [{ request: { name: LARGE_TEXT }, expect: /already exists/, destructive }],
    roleGet: [{ needs: [accounts], request: { role: ACCOUNT } }],
    roleList: [{ needs: [accounts], request: {} }],
    roleDelete: [{ request: { role: LARGE_TEXT }, expect: NOT_FOUND }],
    roleGrantPermission: [{ needs: [accounts], request: { name: ACCOUNT, perm: { key: LARGE } }, destructive }],
    roleRevokePermission: [{ request: { role: "role", key: LARGE }, expect: NOT_FOUND }],
  }),
  ...serviceRows(Lock, {
    lock: [
      // The transaction of a lock contains its name several times.
      {
        label: "large name",
        needs: [oneLease],
        request: { name: LARGE.subarray(0, 0.45 * MB), lease: LEASE },
        destructive,
      },
      {
        label: "queue",
        needs: [leases],
        each: (index) => ({ name: Buffer.from("lock"), lease: BigInt(index + 1) }),
        destructive,
      },
    ],
    unlock: [{ request: { key: LARGE } }],
  }),
  ...serviceRows(Election, {
    campaign: [{ needs: [oneLease], request: { name: LARGE_KEY, lease: LEASE, value: LARGE }, destructive }],
    proclaim: [
      {
        needs: [leader],
        requestFor: async (member) => ({ leader: await leaderKey(member), value: LARGE }),
        destructive,
      },
    ],
    leader: [{ needs: [leader], request: { name: ELECTION } }],
    observe: [{ needs: [leader], request: { name: ELECTION }, until: messagesReceived(1) }],
    // A resignation contains its key twice, in a comparison and in a deletion.
    resign: [{ request: { leader: { name: ELECTION, key: LARGE.subarray(LARGE.length / 2), rev: 1n, lease: LEASE } } }],
  }),
  ...serviceRows(Health, {
    check: [{ request: { service: LARGE_TEXT }, expect: /unknown service/ }],
    watch: [{ request: { service: LARGE_TEXT }, until: messagesReceived(1) }],
  }),
  // A successful rotation would invalidate the token of the probes. The rejected command also passes through the log.
  ...serviceRows(Tokens, { rotateKey: [{ request: {}, expect: /not enabled/ }] }),
  ...serviceRows(Counters, { increment: [{ request: { key: LARGE, delta: 1n }, destructive }] }),
  {
    name: "Maintenance.Status, unknown field",
    transport: "gRPC",
    path: "/etcdserverpb.Maintenance/Status",
    bodies: async () => {
      const body = withPrefix(encode("PutRequest", { value: LARGE_TEXT }));
      return () => body;
    },
  },
];

const LEASE_TTLS = `?${count(300)
  .map((index) => `time=${(index + 1).toString(16)}`)
  .join("&")}`;

const HTTP_ROWS: readonly Row[] = [
  ...["/health", "/version", "/metrics", "/debug/vars", ...PROBE_PATHS].map((route) => getRow(route)),
  ...["/", "/ui", "/ui/", "/ui/rights"].map((route) => getRow(route)),
  getRow("/ui/figures", { query: "?seconds=600", expect: "some responses" }),
  getRow("/ui/leases", { query: LEASE_TTLS, needs: [leases, leasedKeys], expect: "some responses" }),
  getRow("/ui/last-30-s.jsonl", { needs: [leases], expect: "some responses" }),
  {
    ...getRow("/ui/ and the largest file", { expect: "some responses" }),
    // The site may be built only after this file has loaded.
    get path() {
      const size = (name: string): number => statSync(path.join(SITE_DIRECTORY, name)).size;
      return `/ui/${readdirSync(SITE_DIRECTORY).sort((left, right) => size(right) - size(left))[0]}`;
    },
  },
];

const COMBINED_ROWS: readonly Row[] = [
  ...callRows(Watch.method.watch, {
    label: "fan-out of 1 MB",
    request: watchOf({ key: Buffer.from("watched") }),
    trigger: (member) => member.call(KV.method.put, { key: Buffer.from("watched"), value: LARGE.subarray(0, MB) }),
    until: bytesReceived(MB),
    expect: "all responses",
  }),
  ...overGrpc(Watch.method.watch, {
    label: "50 prevKv watchers of a 25 MB deletion",
    needs: [valuesUnder("deleted", 25)],
    callers: 50,
    request: watchOf({ ...prefix("deleted"), prevKv: true }),
    trigger: (member) => member.call(KV.method.deleteRange, prefix("deleted")),
    until: bytesReceived(25 * MB),
    expect: "all outcomes",
    destructive,
  }),
  ...overGrpc(KV.method.txn, {
    label: "60 reads of 20 MB",
    needs: [values],
    callers: 60,
    request: READ_ONLY_TXN,
    expect: "all responses",
  }),
  ...overGrpc(KV.method.range, {
    label: "150 value sorts",
    needs: [values],
    callers: 150,
    request: SORTED,
    expect: "all responses",
  }),
  ...stalledRows("never read", callRows(KV.method.range, { request: VALUES })),
  ...stalledRows("never read", overGrpc(KV.method.txn, { request: READ_ONLY_TXN })),
  ...stalledRows("never finish sending", callRows(KV.method.put, { request: LARGE_PUT })),
  ...overGrpc(KV.method.deleteRange, {
    label: "20 deletions of 20 MB with prevKv",
    needs: count(20).map((index) => valuesUnder(`part-${index}`, 20)),
    callers: 20,
    each: (index) => ({ ...prefix(`part-${index}`), prevKv: true }),
    expect: "all outcomes",
    destructive,
  }),
];

export const ROWS: readonly Row[] = [...RPC_ROWS, ...HTTP_ROWS, ...COMBINED_ROWS];

/** Large reads that must succeed while other clients stall in each of these calls. */
function stalledRows(stall: Stall, stalled: readonly Row[]): Row[] {
  return stalled.flatMap((row) =>
    overGrpc(KV.method.txn, {
      label: `beside clients that ${stall} (${row.name})`,
      needs: [values],
      callers: 3,
      request: READ_ONLY_TXN,
      expect: "all responses",
    }).map((read) => ({ ...read, beside: { stall, row } })),
  );
}
