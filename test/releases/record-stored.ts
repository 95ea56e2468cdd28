// Runs a release to write every kind of file that it stores, and archives the files together with the results of
// reading them with that release. stored.ts lists the files.
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import {
  cpSync,
  existsSync,
  globSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { StateFile } from "../../src/course/replica/state-file.ts";
import { dataLayout } from "../../src/server/identity/index.ts";
import type { MemberProcess } from "../support/cluster/member-process.ts";
import { readTrimmedIndex } from "../support/cluster/raft-log.ts";
import { stallBackup } from "../support/cluster/stall-backup.ts";
import { eventually } from "../support/eventually.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { recordExport } from "./record-export.ts";
import { recordRepairs } from "./record-repairs.ts";
import { CLUSTER_VERSIONS, fixtureOf, type Release } from "./releases.ts";
import {
  ALL_KEYS,
  type Answers,
  base64,
  COURSE_RUN,
  type Exchange,
  endsInRecycledSegment,
  grantingPut,
  hasStaleWalFrames,
  identityFlags,
  jwtFlag,
  keelson,
  listKeys,
  memberOn,
  mergeShards,
  outlineOf,
  PASSWORDS,
  PEER_URLS,
  post,
  READ_ALL,
  signIn,
} from "./stored.ts";
import { importFrom } from "./surface.ts";

interface Place {
  readonly checkout: string;
  readonly directory: string;
}

type Request = Omit<Exchange, "response">;

const LEASES = ["7001", "7002"];
const COMPACTED_REVISION = 20;
/** A key's TTL keeps counting down while the fixture is stored, so it must be very long. */
const CENTURY_SECONDS = 100 * 365 * 86_400;
const KEY_LEASES = { inSnapshot: "7004", inLog: "7005" };
const VERSION_6_LEASES = {
  inSnapshot: { granted: "7010", replaced: "7011", replacing: "7012", barred: "7013" },
  inLog: { granted: "7020", replaced: "7021", replacing: "7022", barred: "7023" },
};
/** A member keeps this many entries for its followers, whatever --snapshot-count says. */
const KEPT_ENTRIES = 5000;
/** Much longer than a member's startup, so that a test can tell a continued TTL from a restarted one. */
const LEASE_AGE_MS = 30_000;

/** Writes stored.tar.gz of a release whose code is in `checkout`. */
export async function recordStoredFiles(release: Release, checkout: string): Promise<void> {
  const temporary = temporaryDirectory();
  const place = { checkout, directory: temporary };
  const has = (folder: string): boolean => existsSync(path.join(checkout, folder));
  const version = CLUSTER_VERSIONS[release];
  const answers: Answers = {
    ...(await recordMembers(place, version)),
    traces: recordSimulations(place),
    courseState: await recordCourse(place),
    ...(has("src/embedded") && { embedded: await recordEmbedded(place) }),
    ...(has("src/lab/shards") && { shards: recordShards(place) }),
    ...(has("docs/operate/export-import.md") && { exported: await recordExport(place) }),
    ...(version >= 6 && {
      barredLeases: Object.values(VERSION_6_LEASES).map(({ barred }) => barred),
      remainingLeaseSeconds: await recordLeaseTimes(place),
      repairs: await recordRepairs(place),
    }),
    ...(version >= 7 && { sqliteWal: await recordSqliteWal(place, version) }),
    ...((version >= 8 || has("src/db/replica/cluster/history-id.ts")) && { historyId: await recordHistoryId(place) }),
    ...(version >= 8 && { recycled: await recordRecycledSegment(place, version) }),
  };
  if (version >= 6) await replaceBootIds(place);
  if (has("src/course/steps")) recordSteps(place);
  if (answers.tokens !== undefined) recordCertificates(place);
  writeFileSync(path.join(place.directory, "answers.json"), JSON.stringify(answers));
  for (const log of globSync("*.log", { cwd: place.directory })) rmSync(path.join(place.directory, log));
  const anonymous = ["--owner=0", "--group=0", "--numeric-owner"];
  execFileSync("tar", ["-czSf", fixtureOf(release, "stored.tar.gz"), ...anonymous, "-C", place.directory, "."]);
}

async function recordMembers(place: Place, version: number): Promise<Pick<Answers, "store" | "tokens">> {
  const { checkout, directory } = place;
  const [hasAuth, hasDeadlines] = [version >= 3, version >= 5];
  await using cleanup = new AsyncDisposableStack();
  const start = async (name: keyof typeof PEER_URLS, more: readonly string[]): Promise<MemberProcess> => {
    const flags = [...identityFlags(name), `--listen-peer-urls=${PEER_URLS[name]}`, "--snapshot-count=20", ...more];
    const member = await memberOn(name, { directory, flags });
    cleanup.defer(() => member.kill());
    member.checkout = checkout;
    member.start();
    return member;
  };
  const rootOf = async (member: MemberProcess) => (hasAuth ? signIn(member, "root") : undefined);

  const alone = await start("first", []);
  await alone.ready();
  if (version > 1) await alone.logs(`cluster version ${version}`);
  if (hasDeadlines) await post(alone, expiringPut(KEY_LEASES.inSnapshot));
  for (const request of writes()) await post(alone, request);
  const leases = [...LEASES, ...(hasDeadlines ? Object.values(KEY_LEASES) : [])];
  if (version >= 6) leases.push(...(await writeVersion6(alone, "inSnapshot", { checkout })));
  await forceSnapshot(alone);
  for (const request of hasAuth ? accounts() : []) await post(alone, request);
  const root = await rootOf(alone);
  if (hasDeadlines) await post(alone, expiringPut(KEY_LEASES.inLog), root);
  if (version >= 6) leases.push(...(await writeVersion6(alone, "inLog", { checkout, rootToken: root })));
  const store = await readStore(alone, leases, root);
  const signed = hasAuth ? await signIn(alone, "reader") : undefined;
  const user = hasAuth ? [`--user=root:${PASSWORDS.root}`] : [];
  keelson(["snapshot", "save", "backup.db", `--endpoints=${alone.clientUrl}`, ...user], place);
  keelson(
    ["snapshot", "restore", "backup.db", "--bump-revision=0", "--data-dir=restored", ...identityFlags("first")],
    place,
  );
  await alone.kill();
  cpSync(path.join(directory, "first"), path.join(directory, "alone"), { recursive: true });

  if (hasAuth) writeFileSync(path.join(directory, "jwt.key"), randomBytes(32).toString("hex"));
  const tokenFlags = hasAuth ? [jwtFlag(directory)] : [];
  const first = await start("first", tokenFlags);
  await first.ready();
  const asRoot = await rootOf(first);
  const add = { path: "cluster/member/add", request: { peerURLs: [PEER_URLS.second], isLearner: true } };
  const promote = { path: "cluster/member/promote", request: (await post(first, add, asRoot))["member"] ?? {} };
  const second = await start("second", ["--initial-cluster-state=existing", ...tokenFlags]);
  await eventually("the learner is promoted", () => post(first, promote, asRoot));
  await second.ready();
  const jwt = hasAuth ? await signIn(second, "reader") : undefined;
  await second.stop();
  await first.kill();
  renameSync(path.join(directory, "second"), path.join(directory, "joined"));
  rmSync(path.join(directory, "first"), { recursive: true });
  return { store, ...(signed !== undefined && jwt !== undefined && { tokens: { signed, jwt } }) };
}

/** Kills a member whose writes have been trimmed from the Raft log, but have not reached the database file. */
async function recordSqliteWal({ checkout, directory }: Place, version: number): Promise<readonly Exchange[]> {
  const member = await memberOn("sqlite-wal", { directory, flags: [...identityFlags("first"), "--snapshot-count=20"] });
  member.checkout = checkout;
  member.start();
  await member.logs(`cluster version ${version}`);
  // A backup prevents checkpoints, but stalls only if the store is large enough.
  const padding = { key: base64("padding"), value: base64("x".repeat(1_000_000)) };
  for (let count = 0; count < 4; count++) await post(member, { path: "kv/put", request: padding });
  await post(member, { path: "kv/deleterange", request: { key: padding.key } });
  await stallBackup(member);
  for (const request of writes()) await post(member, request);
  const { raftIndex } = await post(member, { path: "maintenance/status", request: {} });
  await eventually("the writes are trimmed from the Raft log", async () => {
    await forceSnapshot(member);
    return readTrimmedIndex(dataLayout({ dataDir: member.dataDir, walDir: undefined })) > Number(raftIndex);
  });
  const store = await readStore(member, LEASES, undefined);
  await member.kill();
  const walFiles = globSync(path.join(member.dataDir, "member/store/*/*-wal"));
  if (!walFiles.some((file) => readFileSync(file).includes("swapped")))
    throw new Error("the backup ended too early to keep the writes in SQLite's WAL; record again on an idle machine");
  const reusesWal = existsSync(path.join(checkout, "test/server/storage/kept-sqlite-wal.e2e.test.ts"));
  if (reusesWal && !hasStaleWalFrames(member.dataDir))
    throw new Error("the writes have overwritten all stale frames in SQLite's WAL; record again on an idle machine");
  return store;
}

/** Kills a member whose last log segment has its newest writes, followed by the records of an obsolete segment. */
async function recordRecycledSegment({ checkout, directory }: Place, version: number): Promise<readonly Exchange[]> {
  const member = await memberOn("recycled", { directory, flags: [...identityFlags("first"), "--max-log-bytes=1024"] });
  member.checkout = checkout;
  member.start();
  await member.logs(`cluster version ${version}`);
  // This fills the log, but not the store.
  const padding = { path: "kv/deleterange", request: { key: base64("x".repeat(1_000_000)) } };
  await eventually("a segment is recycled", async () => {
    await post(member, padding);
    return endsInRecycledSegment(member.dataDir);
  });
  for (const request of writes()) await post(member, request);
  const store = await readStore(member, LEASES, undefined);
  await member.kill();
  return store;
}

/** Backs up a member of a cluster of three, and returns its history ID. Requires the files of `recordRepairs`. */
async function recordHistoryId({ checkout, directory }: Place): Promise<string> {
  keelson(["snapshot", "save", "repaired.db", "--data-dir=repaired"], { checkout, directory });
  const { readOrigin } = await importFrom<typeof import("../../src/server/index.ts")>(checkout, "server/index.ts");
  const origin = readOrigin(path.join(directory, "repaired.db"));
  if (typeof origin === "string" || origin.historyId === undefined) throw new Error("the backup has no history ID");
  return String(origin.historyId);
}

/** Reads the whole store. `rootToken` is undefined if authentication is disabled. */
async function readStore(
  member: MemberProcess,
  leases: readonly string[],
  rootToken: string | undefined,
): Promise<readonly Exchange[]> {
  const { revision } = await post(member, READ_ALL, rootToken);
  const store: Exchange[] = [];
  for (const request of questions(Number(revision), leases, rootToken !== undefined)) {
    store.push({ ...request, response: await post(member, request, rootToken) });
  }
  return store;
}

/** Appends entries that change nothing, until a snapshot has replaced the start of the log. */
async function forceSnapshot(member: MemberProcess): Promise<void> {
  const nothing = { path: "kv/deleterange", request: { key: base64("missing") } };
  for (let sent = 0; sent <= KEPT_ENTRIES; sent += 100)
    await Promise.all(Array.from({ length: 100 }, () => post(member, nothing)));
  await eventually(
    "the member has a snapshot",
    () => globSync("member/wal/*.snap", { cwd: member.dataDir }).length > 0,
  );
}

/** Returns write requests that cover every kind of change. */
function writes(): readonly Request[] {
  const put = (key: string, value: string, lease?: string) => ({ key: base64(key), value: base64(value), lease });
  const puts = [
    ...Array.from({ length: 24 }, (_, number) => put(`app/${number % 5}`, `value ${number}`)),
    ...LEASES.map((lease) => put(`leased/${lease}`, "", lease)),
    put("private/\u0000ü", "x".repeat(10_000)),
  ];
  const swap = [{ request_put: put("app/0", "swapped") }, { request_delete_range: { key: base64("app/1") } }];
  return [
    ...[...LEASES, "7003"].map((ID) => ({ path: "lease/grant", request: { ID, TTL: 86_400 } })),
    ...[...puts, put("leased/revoked", "", "7003")].map((request) => ({ path: "kv/put", request })),
    { path: "kv/compaction", request: { revision: COMPACTED_REVISION, physical: true } },
    { path: "kv/txn", request: { success: swap } },
    { path: "lease/revoke", request: { ID: "7003" } },
  ];
}

/** A put that grants its own lease, with a deadline in the cluster's time. */
function expiringPut(lease: string): Request {
  return { path: "kv/put", request: { key: base64(`expiring/${lease}`), lease, ttl_seconds: CENTURY_SECONDS } };
}

/** Sends each kind of write that cluster version 6 added. Returns the ids of the leases that remain. */
async function writeVersion6(
  member: MemberProcess,
  location: keyof typeof VERSION_6_LEASES,
  { checkout, rootToken }: { readonly checkout: string; readonly rootToken?: string | undefined },
): Promise<readonly string[]> {
  const { granted, replaced, replacing, barred } = VERSION_6_LEASES[location];
  const session = { key: base64(`session/${location}`), ttl_seconds: CENTURY_SECONDS };
  const requests = [
    grantingPut(granted),
    { path: "kv/put", request: { ...session, lease: replaced } },
    { path: "kv/put", request: { ...session, lease: replacing, prev_kv: true } },
    { path: "lease/revoke", request: { ID: replaced } },
    { path: "lease/revoke", request: { ID: barred, bar: true } },
  ];
  for (const request of requests) await post(member, request, rootToken);

  // The JSON gateway has no route for increments.
  const { Client } = await importFrom<typeof import("../../src/client/index.ts")>(checkout, "client/index.ts");
  const credentials = rootToken === undefined ? undefined : { user: "root", password: PASSWORDS.root };
  await using client = new Client({ endpoints: [member.clientUrl], credentials });
  const key = `counter/${location}`;
  await client.increment(key, { by: 5, ttlSeconds: CENTURY_SECONDS });
  await client.increment(key, { by: -7 });
  const counter = await client.getKey(key);
  return [granted, replacing, String(counter?.lease)];
}

function accounts(): readonly Request[] {
  const perm = { permType: "READ", key: base64("app/"), range_end: base64("app0") };
  return [
    ...Object.entries(PASSWORDS).flatMap(([name, password]) => [
      { path: "auth/user/add", request: { name, password } },
      { path: "auth/role/add", request: { name } },
      { path: "auth/user/grant", request: { user: name, role: name } },
    ]),
    { path: "auth/user/add", request: { name: "by-certificate", options: { no_password: true } } },
    { path: "auth/role/grant", request: { name: "reader", perm } },
    { path: "auth/enable", request: {} },
  ];
}

/** Requests whose responses together show the whole store. */
function questions(newest: number, leases: readonly string[], hasAuth: boolean): readonly Request[] {
  const revisions = Array.from({ length: newest - COMPACTED_REVISION + 1 }, (_, at) => COMPACTED_REVISION + at);
  const aboutAccounts = [
    ...["auth/user/list", "auth/role/list"].map((route) => ({ path: route, request: {} })),
    ...Object.keys(PASSWORDS).flatMap((name) => [
      { path: "auth/user/get", request: { name } },
      { path: "auth/role/get", request: { role: name } },
    ]),
  ];
  return [
    ...revisions.map((revision) => ({ path: "kv/range", request: { ...ALL_KEYS, revision, serializable: true } })),
    { path: "maintenance/hashkv", request: {} },
    { path: "lease/leases", request: {} },
    ...leases.map((ID) => ({ path: "lease/timetolive", request: { ID, keys: true } })),
    ...(hasAuth ? aboutAccounts : []),
  ];
}

function recordSimulations(place: Place): Answers["traces"] {
  // The release's own shrinker wrote its regression scenarios. Their traces are much shorter than that of a seed.
  const [folder = "test/replay"] = globSync("test/**/replay", { cwd: place.checkout });
  const source = path.join(place.checkout, folder);
  const isSmall = (scenario: string): boolean => statSync(path.join(source, scenario)).size < 2000;
  const scenarios = globSync("*.scenario", { cwd: source }).filter(isSmall);
  const traces = scenarios.map((scenario) => {
    cpSync(path.join(source, scenario), path.join(place.directory, "scenarios", scenario));
    const trace = scenario.replace(/scenario$/, "jsonl.gz");
    keelson(["replay", "--quiet", `--trace=${trace}`, path.join("scenarios", scenario)], place);
    const { verdict, operations } = JSON.parse(keelson(["check", "--json", trace], place));
    return [trace, { verdict, operations }] as const;
  });
  return Object.fromEntries(traces);
}

async function recordCourse(place: Place): Promise<string> {
  const lenient = [1000, 2000, 3000];
  const benchmarks = { total_msgs: lenient, failures: lenient, duplicates: lenient, median_latency: lenient };
  const tests = { benchmarks, maximum_get_generation_fail_fraction: 1 };
  // The first release gives replicas a state directory only in runs with a restart.
  const events = [
    { type: "kill", time: 5.2, replica: "0002" },
    { type: "restart", time: 5.4 },
  ];
  const config = { lifetime: 6, start_wait: 4, end_wait: 1, replicas: 3, requests: 10, mix: 0.5, events, tests };
  writeFileSync(path.join(place.directory, "short.json"), JSON.stringify(config));
  keelson(["course", "short.json", "--seed=1", `--replica=${path.join(place.checkout, "3700kvstore")}`], place);
  // Opening rewrites the file, so the release opens a copy.
  const copy = temporaryDirectory();
  cpSync(path.join(place.directory, COURSE_RUN, "state", "0000"), copy, { recursive: true });
  // Only the first release takes the second argument.
  type Module = { StateFile: new (directory: string, options: { bornAt: number }) => Pick<StateFile, "restored"> };
  const released = await importFrom<Module>(place.checkout, "course/replica/state-file.ts");
  return outlineOf(new released.StateFile(copy, { bornAt: 0 }));
}

async function recordEmbedded({ checkout, directory }: Place): Promise<NonNullable<Answers["embedded"]>> {
  const { open } = await importFrom<typeof import("../../src/embedded/index.ts")>(checkout, "embedded/index.ts");
  await using db = await open({ dir: path.join(directory, "embedded") });
  await db.put("plain", "1");
  await db.put("expiring", "2", { ttlSeconds: CENTURY_SECONDS });
  await db.once("job", () => undefined, { keepSeconds: CENTURY_SECONDS });
  return await listKeys(db);
}

/** Stops an embedded member whose lease has used part of its TTL. Returns the remaining seconds. */
async function recordLeaseTimes({ checkout, directory }: Place): Promise<number> {
  const { open } = await importFrom<typeof import("../../src/embedded/index.ts")>(checkout, "embedded/index.ts");
  const dir = path.join(directory, "lease-times");
  await using db = await open({ dir });
  const { id } = await db.grantLease(3600);
  await db.put("leased", "", { lease: id });
  await delay(LEASE_AGE_MS);
  return (await db.leaseTime(id)).ttlSeconds;
}

/**
 * Removes the recording machine's boot id from the lease times of embedded members. Downtime counts within one boot,
 * so the stored leases would otherwise expire on that machine and on no other.
 */
async function replaceBootIds({ checkout, directory }: Place): Promise<void> {
  const notes = await importFrom<typeof import("../../src/db/member/note.ts")>(checkout, "db/member/note.ts");
  for (const file of globSync(path.join(directory, "*", "member", "lease-times"))) {
    const [line] = readFileSync(file, "utf8").split("\n");
    writeFileSync(file, notes.noteText({ ...notes.parseNote<object>(`${line}\n`), boot: "an earlier boot" }));
  }
}

/** Records the reports of sharded runs. Requires the config that `recordCourse` writes. */
function recordShards(place: Place): NonNullable<Answers["shards"]> {
  using _replica = linkReplica(place);
  for (const shard of [1, 2]) {
    keelson(["simulate", "--seeds=1..4", `--shard=${shard}/2`, `--report=shards/simulate/${shard}.json`], place);
    const course = ["course", "short.json", "--seed=2", "--replica=./3700kvstore"];
    keelson([...course, `--shard=${shard}/2`, `--report=json=shards/course/${shard}.json`], place);
  }
  return mergeShards(place);
}

function recordSteps(place: Place): void {
  using _replica = linkReplica(place);
  keelson(["course", "steps", "elect", "--seed=1", "--replica=./3700kvstore", "--report=json=steps.json"], place);
}

/** Provides ./3700kvstore. Reports record the replica's command, which must have no path of this machine. */
function linkReplica({ checkout, directory }: Place): Disposable {
  const replica = path.join(directory, "3700kvstore");
  symlinkSync(path.join(checkout, "3700kvstore"), replica);
  return { [Symbol.dispose]: () => rmSync(replica) };
}

function recordCertificates(place: Place): void {
  keelson(["cert", "ca", "--days=36500"], place);
  keelson(["cert", "member", "m1", "--host=127.0.0.1"], place);
  for (const name of ["alice", "bob"]) keelson(["cert", "client", name], place);
  keelson(["cert", "revoke", "certs/bob.crt"], place);
}
