// The import of an etcd member's data directory: one made by `etcdctl snapshot restore`, or that of a single member
// after a clean shutdown.
//
// etcd's files remain as they are; Keelson's go beside them, under other names. A crash in between changes nothing: the
// next start begins again.
import { createHash } from "node:crypto";
import { closeSync, existsSync, openSync, readdirSync, readSync, rmSync, statSync } from "node:fs";
import path from "node:path";
import * as z from "zod";
import { AssertionError, MessageReader } from "../../base/index.ts";
import { deriveClusterId, idText } from "../../db/member/index.ts";
import { BoltError, BoltFile } from "../../db/mvcc/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { ServerConfig } from "../config/server-config.ts";
import { type DataLayout, isData, type MemberIdentity, MemberRecord, unstarted } from "../identity/index.ts";
import type { Logger } from "../log/log.ts";
import type { AskPeers } from "../peers/index.ts";
import { askOthers } from "../start/bootstrap.ts";
import { requireNeverStarted } from "../start/data-loss.ts";
import { type BackupFile, fillDirectory } from "./restore.ts";
import {
  type EtcdEntry,
  type EtcdLog,
  type EtcdMembership,
  int64In,
  isOfEtcdLog,
  readEtcdLog,
  readEtcdMembership,
} from "./restore-etcd-log.ts";

interface ImportOptions {
  readonly layout: DataLayout;
  readonly ask: AskPeers;
  readonly log: Logger;
  /** Called before a large store is copied. */
  readonly onWaiting: () => void;
}

/**
 * Imports the directory if it is etcd's; otherwise it is left alone. The caller has locked it. Throws ServerConfigError
 * if the store may lack writes, or if the member belongs to a running cluster: then only a backup is complete.
 */
export async function importEtcdData(
  config: ServerConfig,
  { layout, ask, log, onWaiting }: ImportOptions,
): Promise<void> {
  const directory = path.join(layout.member, "snap");
  const file = path.join(directory, "db");
  if (existsSync(layout.identity) || !existsSync(file)) return;
  const refuse = (why: string): ServerConfigError =>
    new ServerConfigError(`--data-dir ${config.dataDir} contains etcd data that can't be opened: ${why}`);
  onWaiting();
  log.info({ dataDir: config.dataDir }, "opening the data of an etcd member");
  const descriptor = openSync(file, "r");
  try {
    const backup = { file, descriptor, totalBytes: statSync(file).size };
    const identity = identityIn(backup, { directory, wal: layout.wal, refuse });
    for (const remote of await askOthers(identity, ask)) requireNeverStarted(identity, remote);
    removeRemains(layout);
    const { revision, keys } = await fillDirectory(layout, { identity, backup, options: {} });
    MemberRecord.create(layout.identity, identity); // last: without it the directory is still etcd's
    log.info(
      { member: idText(identity.memberId), revision, keys },
      "opened the data of an etcd member. Its files are unchanged and no longer used: never start etcd with them again",
    );
  } catch (error) {
    if (error instanceof BoltError || error instanceof AssertionError) throw refuse(error.message);
    throw error;
  } finally {
    closeSync(descriptor);
  }
}

interface EtcdParts {
  /** Holds the snapshots and the store. */
  readonly directory: string;
  readonly wal: string;
  readonly refuse: (why: string) => Error;
}

function identityIn(backup: BackupFile, { directory, wal, refuse }: EtcdParts): MemberIdentity {
  const store = new BoltFile((at, length) => {
    const bytes = Buffer.allocUnsafe(length);
    return bytes.subarray(0, readSync(backup.descriptor, bytes, 0, length, at));
  });
  const log = readEtcdLog(wal);
  if (log === undefined) throw refuse(`there is no log in ${wal}; give the --wal-dir that etcd used`);
  const tail = new Tail(appliedIndexOf(store));
  const members = new Members(baseMembership(log, { directory, store }), store);
  for (const entry of log.entries) {
    if (entry.type === "membership") members.change(entry);
    else tail.add(entry);
  }
  if (members.peerUrls.size > 1 && tail.hasRequests)
    throw refuse(
      `it is one of ${members.peerUrls.size} members. Take a backup of the cluster (etcdctl snapshot save), and restore it for each member`,
    );
  if (tail.lacks(store))
    throw refuse(
      "its last writes are only in its log. Start etcd with it, put a key (etcdctl put), stop it with SIGTERM, and try again",
    );
  const firstMembers = [...members.peerUrls].map(([id, peerUrls]) => unstarted({ id, peerUrls }));
  if (!firstMembers.some(({ id }) => id === log.memberId)) throw refuse("the member was removed from its cluster");
  const origin = contentHash(store);
  return {
    clusterId: deriveClusterId(
      firstMembers.map(({ id }) => id),
      origin,
    ),
    memberId: log.memberId,
    firstMembers,
    foundMembers: [],
    logCreated: true,
    removed: false,
    backup: origin,
  };
}

/** Equal for all members that were restored from one backup, though their files may differ. */
function contentHash(store: BoltFile): string {
  const hash = createHash("sha256");
  for (const bucket of ["lease", "key"]) {
    for (const row of store.rows(bucket)) for (const part of row) hash.update(`${part.length} `).update(part);
  }
  return hash.digest("hex");
}

/** The index of the last request that the store is certain to have applied. */
function appliedIndexOf(store: BoltFile): number {
  for (const [name, value] of store.rows("meta"))
    if (Buffer.from(name).toString() === "consistent_index") return Number(Buffer.from(value).readBigUInt64BE());
  return 0;
}

/**
 * The membership that the log's changes build on; undefined if the log has them all. The store is asked only if no
 * snapshot reaches the log, because it may also list members of earlier clusters.
 */
function baseMembership(
  log: EtcdLog,
  { directory, store }: { readonly directory: string; readonly store: BoltFile },
): EtcdMembership | undefined {
  const snapshot = readEtcdMembership(directory, log);
  const index = appliedIndexOf(store);
  if ((snapshot?.index ?? 0) + 1 >= (log.firstIndex ?? index + 1)) return snapshot;
  return { index, members: Array.from(store.rows("members"), ([id]) => memberIdIn(id)) };
}

/** The key of a member's row is its id in hexadecimal. */
function memberIdIn(key: Uint8Array): bigint {
  return BigInt(`0x${Buffer.from(key)}`);
}

const memberSchema = z.object({ peerURLs: z.array(z.string()).default([]) });

/** The members with their peer URLs. */
class Members {
  readonly peerUrls = new Map<bigint, readonly string[]>();
  readonly #since: number;

  /** The store also lists members of earlier clusters. The snapshot says which ones are current. */
  constructor(membership: EtcdMembership | undefined, store: BoltFile) {
    this.#since = membership?.index ?? 0;
    for (const id of membership?.members ?? []) this.peerUrls.set(id, []);
    for (const [id, member] of store.rows("members")) this.#locate(memberIdIn(id), member);
  }

  /** Changes from before the snapshot contribute only the members' URLs. */
  change({ index, data }: EtcdEntry): void {
    const fields = new MessageReader(data);
    let [type, id, member] = [0, 0n, new Uint8Array(0) as Uint8Array];
    for (let field = fields.next(); field !== 0; field = fields.next()) {
      if (field === 2) type = fields.number();
      else if (field === 3) id = BigInt.asUintN(64, fields.int64());
      else if (field === 4) member = fields.bytes();
      else fields.skip();
    }
    if (index > this.#since) {
      if (type === REMOVE) this.peerUrls.delete(id);
      else if (!this.peerUrls.has(id)) this.peerUrls.set(id, []);
    }
    this.#locate(id, member);
  }

  #locate(id: bigint, member: Uint8Array): void {
    if (!this.peerUrls.has(id) || member.length === 0) return;
    const { peerURLs } = memberSchema.parse(JSON.parse(Buffer.from(member).toString()));
    if (peerURLs.length > 0) this.peerUrls.set(id, peerURLs);
  }
}

/** The type of a change that removes a member. */
const REMOVE = 1;

/** The numbers of etcd's requests in its log. */
const REQUEST = { v2: 2, put: 4, deleteRange: 5, txn: 6, leaseGrant: 8, leaseRevoke: 9 } as const;
/** Users and roles, without the requests that only read. */
const isAuthChange = (number: number): boolean =>
  number >= 1000 && number < 1300 && ![1012, 1013, 1102, 1106, 1107, 1202].includes(number);

/** The end of a log, which the store may not have applied. */
class Tail {
  readonly #appliedIndex: number;
  /** The directory was used since it was restored. */
  hasRequests = false;
  #hasChanges = false;
  /** Whether each lease exists in the end. etcd 3.4 doesn't raise the applied index with them. */
  readonly #leases = new Map<bigint, boolean>();

  constructor(appliedIndex: number) {
    this.#appliedIndex = appliedIndex;
  }

  add({ index, data }: EtcdEntry): void {
    if (data.length === 0) return; // a new leader's first entry
    this.hasRequests = true;
    if (index <= this.#appliedIndex) return;
    const fields = new MessageReader(data);
    for (let field = fields.next(); field !== 0; field = fields.next()) {
      if (field === REQUEST.v2) return; // also a request of the v2 API itself, whose method it is
      if (field === REQUEST.leaseGrant) this.#leases.set(int64In(fields.bytes(), 2), true);
      else if (field === REQUEST.leaseRevoke) this.#leases.set(int64In(fields.bytes(), 1), false);
      else {
        const isChange = field === REQUEST.put || field === REQUEST.deleteRange || field === REQUEST.txn;
        this.#hasChanges ||= isChange || isAuthChange(field);
        fields.skip();
      }
    }
  }

  lacks(store: BoltFile): boolean {
    if (this.#hasChanges) return true;
    const present = new Set(Array.from(store.rows("lease"), ([id]) => Buffer.from(id).readBigInt64BE()));
    return [...this.#leases].some(([id, exists]) => present.has(id) !== exists);
  }
}

/** Removes the files of an interrupted import. */
function removeRemains({ store, wal }: DataLayout): void {
  rmSync(store, { recursive: true, force: true });
  for (const name of readdirSync(wal))
    if (isData(name) && !isOfEtcdLog(name)) rmSync(path.join(wal, name), { recursive: true });
}
