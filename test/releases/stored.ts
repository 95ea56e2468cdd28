// The contents of a release's stored.tar.gz, and the helpers that its recorder and its tests share.
//
//   alone/, joined/, restored/     data directories: after a crash, of the second member of two, and restored but never started
//   forked/, repaired/             data directories since 0.4.0: with a diverged log, and after three replacements (record-repairs.ts)
//   lease-times/                   an embedded directory with a lease that has used part of its TTL, since 0.4.0
//   sqlite-wal/                    a data directory whose keys exist only in SQLite's WAL, since 0.6.0; since 0.6.1,
//                                  that file is reused, and has stale frames behind the valid ones
//   recycled/                      a data directory whose last log segment is a recycled one, since 0.9.0
//   backup.db                      the backup of `alone`
//   repaired.db                    the backup of `repaired`, whose cluster has a history ID, since 0.8.0
//   export.jsonl                   the output of `keelson export`, since 0.5.0 (record-export.ts)
//   answers.json                   the expected results, as the release reported them (`Answers`)
//   jwt.key, certs/                only if the release has authentication
//   *.jsonl.gz, scenarios/, runs/  traces, scenario files, and a run of the course
//   embedded/, shards/             a directory of keelson/embedded, and reports of shards, if the release has them
//   steps.json                     the report of a step of the course, whose run is in runs/, if the release has steps
import { execFileSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import path from "node:path";
import type { Client } from "../../src/client/index.ts";
import type { StateFile } from "../../src/course/replica/state-file.ts";
import { walBytes } from "../../src/db/adapters/sqlite/wal-file.ts";
import { MemberProcess } from "../support/cluster/member-process.ts";
import { freePorts } from "../support/cluster/ports.ts";
import { postToGateway } from "../support/wire/gateway.ts";

/** A request to the JSON gateway, and its response without the fields that vary between runs. */
export interface Exchange {
  readonly path: string;
  readonly request: object;
  readonly response: unknown;
}

export interface Answers {
  /** Everything in the store: its keys at each revision, leases, users and roles. */
  readonly store: readonly Exchange[];
  /** Tokens of the user `reader`: one that `alone` signed, and a JWT of `joined`. */
  readonly tokens?: { readonly signed: string; readonly jwt: string };
  /** The verdict of `keelson check` on each trace. */
  readonly traces: Readonly<Record<string, { readonly verdict: string; readonly operations: number }>>;
  /** The state file of the course's replica 0000, as the release read it. */
  readonly courseState: string;
  /** See `listKeys`. */
  readonly embedded?: readonly string[];
  /** See `mergeShards`. */
  readonly shards?: Readonly<Record<string, unknown>>;
  /** The lease ids that no put may grant in `alone`. */
  readonly barredLeases?: readonly string[];
  /** The remaining TTL of the key "leased" in `lease-times`, just before the member stopped. */
  readonly remainingLeaseSeconds?: number;
  readonly repairs?: RepairAnswers;
  /** The keys in `export.jsonl`, as `listKeyBytes` read them from the exported database. */
  readonly exported?: readonly string[];
  /** Everything in the store of `sqlite-wal`. */
  readonly sqliteWal?: readonly Exchange[];
  /** Everything in the store of `recycled`. */
  readonly recycled?: readonly Exchange[];
  /** The history ID of `repaired` and `repaired.db`, in decimal digits. */
  readonly historyId?: string;
}

export interface RepairAnswers {
  /** The responses to `READ_ALL` for the data in `forked` and in `repaired`. */
  readonly keys: Readonly<Record<"forked" | "repaired", unknown>>;
  /** The hexadecimal ids that the member of `repaired` has had, by the reason for their replacement. */
  readonly formerIds: Readonly<Record<"forked" | "damaged" | "removed", string>>;
  /** A wall clock time shortly after the repair. */
  readonly recordedAtMs: number;
}

/**
 * Data directories contain their members' peer URLs. Only the recorder listens on these addresses, so a member that
 * opens a fixture never connects to another test's member.
 */
export const PEER_URLS = { first: "http://127.91.5.1:23801", second: "http://127.91.5.2:23801" } as const;

/** The peer URL of a member in the cluster that wrote `forked` and `repaired`. Only the recorder listens on it. */
export function repairPeerUrl(index: number): string {
  return `http://127.91.6.${index + 1}:23801`;
}

export const ALL_KEYS = { key: base64("\0"), range_end: base64("\0") };
export const READ_ALL = { path: "kv/range", request: ALL_KEYS };

export const PASSWORDS = { root: "pässword of root", reader: "password of reader" } as const;

/** The directory of the course's run. */
export const COURSE_RUN = path.join("runs", "short-1");

/** Whether the header of the log's last segment has the flag of a recycled file. */
export function endsInRecycledSegment(dataDir: string): boolean {
  const last = globSync(path.join(dataDir, "member/wal/*.wal")).sort().at(-1);
  return last !== undefined && readFileSync(last)[52] === 1;
}

/** Whether SQLite's WAL in a data directory has valid frames, followed by the frames of an earlier transaction. */
export function hasStaleWalFrames(dataDir: string): boolean {
  return globSync(path.join(dataDir, "member/store/*/*.sqlite")).some((database) => {
    const validBytes = walBytes(database);
    if (validBytes === 0) return false;
    // A frame begins with its page number. The part of the file that was never used contains zeros.
    const rest = readFileSync(`${database}-wal`).subarray(validBytes);
    return rest.length > 0 && rest.readUInt32BE() > 0;
  });
}

/** The flag for JWTs that stay valid for a century. */
export function jwtFlag(directory: string): string {
  return `--auth-token=jwt,sign-method=HS256,priv-key=${path.join(directory, "jwt.key")},ttl=876000h`;
}

/**
 * A member on the data directory of this name, with a free client port. It listens for peers on a free port unless
 * `flags` name one.
 */
export async function memberOn(
  name: string,
  { directory, flags }: { readonly directory: string; readonly flags: readonly string[] },
): Promise<MemberProcess> {
  const [clientUrl = "", peerUrl] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const addresses = [`--listen-client-urls=${clientUrl}`, `--listen-peer-urls=${peerUrl}`];
  return new MemberProcess({
    product: "keelson",
    name,
    clientUrl,
    logFile: path.join(directory, `${name}.log`),
    flags: [`--data-dir=${path.join(directory, name)}`, ...addresses, ...flags],
  });
}

/** Returns the flags for a member's name, peer URL and initial cluster. */
export function identityFlags(name: keyof typeof PEER_URLS): readonly string[] {
  const members = Object.entries(PEER_URLS).slice(0, name === "first" ? 1 : 2);
  const cluster = members.map((member) => member.join("=")).join(",");
  return [`--name=${name}`, `--initial-advertise-peer-urls=${PEER_URLS[name]}`, `--initial-cluster=${cluster}`];
}

/** Calls the JSON gateway. Drops a lease's remaining TTL, and all header fields except the revision. */
export async function post(
  member: MemberProcess,
  { path: route, request }: Omit<Exchange, "response">,
  token?: string,
): Promise<Record<string, unknown>> {
  const headers = token === undefined ? {} : { authorization: token };
  const { header, TTL: _, ...fields } = JSON.parse(await postToGateway(member, route, request, headers));
  if (header === undefined) throw new Error(`${route}: ${fields.message}`);
  return { revision: header.revision, ...fields };
}

/** A put that also grants an ordinary lease, as a lock does since cluster version 6. */
export function grantingPut(lease: string): Omit<Exchange, "response"> {
  return { path: "kv/put", request: { key: base64(`granted/${lease}`), lease, grant_ttl_seconds: 86_400 } };
}

/** Signs in, and returns the token. */
export async function signIn(member: MemberProcess, name: keyof typeof PASSWORDS): Promise<string> {
  const { token } = await post(member, { path: "auth/authenticate", request: { name, password: PASSWORDS[name] } });
  return String(token);
}

/** Runs `keelson` of a checkout, and returns what it printed. Throws if it fails. */
export function keelson(
  words: readonly string[],
  { checkout, directory }: { readonly checkout: string; readonly directory: string },
): string {
  const options = { cwd: directory, encoding: "utf8", stdio: "pipe", maxBuffer: 1 << 28 } as const;
  return execFileSync(path.join(checkout, "bin", "keelson"), words, options);
}

/** A key or value as the gateway writes it. */
export function base64(text: string): string {
  return Buffer.from(text).toString("base64");
}

/**
 * Summarizes a course replica's state: its term, vote and log positions. The commands are omitted, because their
 * encoding differs between releases.
 */
export function outlineOf({ restored: { hardState, entries = [] } = {} }: Pick<StateFile, "restored">): string {
  const log = entries.map(({ index, term, type }) => `${index}/${term} ${type}`).join(", ");
  return `term ${hardState?.currentTerm}, vote ${hardState?.votedFor}, commit ${hardState?.commitIndex}: ${log}`;
}

/** Each key with its value, revision and lease. */
export async function listKeys(client: Client): Promise<readonly string[]> {
  const { kvs } = await client.get("", { prefix: true });
  return kvs.map(
    ({ keyText, value, modRevision, lease }) => `${keyText} ${Buffer.from(value)} ${modRevision} ${lease}`,
  );
}

/** Each key with its value, both in base64, and its lease. Omits the revisions, which an export does not preserve. */
export async function listKeyBytes(client: Client): Promise<readonly string[]> {
  const { kvs } = await client.get("", { prefix: true });
  const encode = (bytes: Uint8Array): string => Buffer.from(bytes).toString("base64");
  return kvs.map(({ key, value, lease }) => `${encode(key)} ${encode(value)} ${lease}`);
}

/** The results in the reports that `keelson merge` makes of the stored shards. */
export function mergeShards(place: Parameters<typeof keelson>[1]): Record<string, unknown> {
  const merged = (command: string) => {
    keelson(["merge", `shards/${command}`, `--report=json=${command}.json`], place);
    return JSON.parse(readFileSync(path.join(place.directory, `${command}.json`), "utf8"));
  };
  return { simulate: merged("simulate").totals, course: merged("course").runs };
}
