// Read-only access to the files of a stopped etcd member. Keelson imports only etcd's store, and never replays etcd's
// WAL. The WAL is read to determine the cluster membership, and to check that the store is complete.
import { createHash } from "node:crypto";
import { closeSync, fstatSync, openSync, statSync } from "node:fs";
import path from "node:path";
import * as z from "zod";
import { AssertionError, isSystemError, MessageReader } from "../../base/index.ts";
import { isFileLocked } from "../../db/adapters/files/index.ts";
import { BoltError, BoltFile, revisionIn } from "../../db/mvcc/index.ts";
import { StorageError } from "../../db/wal/index.ts";
import { type BackupFile, readAt } from "./backup-file.ts";
import {
  type EtcdEntry,
  type EtcdLog,
  type EtcdMembership,
  etcdSegments,
  readEtcdLog,
  readEtcdMembership,
} from "./restore-etcd-log.ts";
import { LogTail } from "./restore-etcd-tail.ts";

/** The directories of an etcd member. */
export interface EtcdDirectories {
  /** Holds the store and the snapshots. */
  readonly snap: string;
  readonly wal: string;
}

interface OpenOptions {
  /** Creates the error that is thrown if the files are unusable. */
  readonly refuse: (why: string) => Error;
  /** The advice to give if the WAL is missing. */
  readonly missingWalAdvice: string;
}

export const IN_USE_BY_ETCD = "etcd is running with it; stop etcd with SIGTERM";
export const WAL_DIR_ADVICE = "specify the --wal-dir that etcd used";

/** Returns the directories that etcd uses for the same --data-dir and --wal-dir. */
export function etcdDirectoriesOf({ member, wal }: { readonly member: string; readonly wal: string }): EtcdDirectories {
  return { snap: path.join(member, "snap"), wal };
}

/** Returns the path of etcd's store file in its `snap` directory. */
export function etcdStorePath(snap: string): string {
  return path.join(snap, "db");
}

/** Whether a running etcd is using this WAL directory. etcd keeps the newest segment locked while it runs. */
export function isEtcdRunning(wal: string): boolean {
  return etcdSegments(wal).some(isFileLocked);
}

/** A stopped etcd member. All failures, including corrupt files, are reported through `refuse`. No file is modified. */
export class EtcdMember implements Disposable {
  readonly backup: BackupFile;
  readonly memberId: bigint;
  /** The peer URLs of all cluster members, by member ID. */
  readonly peerUrls: ReadonlyMap<bigint, readonly string[]>;
  readonly tail: LogTail;
  readonly #snap: string;
  readonly #wal: string;
  readonly #refuse: OpenOptions["refuse"];
  readonly #store: BoltFile;
  readonly #fileVersion: string;

  constructor({ snap, wal }: EtcdDirectories, { refuse, missingWalAdvice }: OpenOptions) {
    this.#snap = snap;
    this.#wal = wal;
    this.#refuse = refuse;
    const file = etcdStorePath(snap);
    if (this.#wrapErrors(() => isEtcdRunning(wal))) throw refuse(IN_USE_BY_ETCD);
    this.#fileVersion = this.#wrapErrors(() => fileVersionOf(file));
    const log = this.#wrapErrors(() => readEtcdLog(wal));
    if (log === undefined) throw refuse(`there is no log in ${wal}; ${missingWalAdvice}`);
    const descriptor = this.#wrapErrors(() => openSync(file, "r"));
    try {
      const totalBytes = fstatSync(descriptor).size;
      const read = (at: number, length: number) =>
        readAt(descriptor, { at, length: Math.min(length, totalBytes - at) });
      this.backup = { file, descriptor, totalBytes };
      this.memberId = log.memberId;
      this.#store = this.#wrapErrors(() => new BoltFile(read));
      this.peerUrls = this.#wrapErrors(() => membersOf(log, { snap, store: this.#store }));
      const isSingleMember = this.peerUrls.size <= 1;
      this.tail = this.#wrapErrors(
        () => new LogTail(log, { store: this.#store, appliedIndex: appliedIndexOf(this.#store), isSingleMember }),
      );
    } catch (error) {
      closeSync(descriptor);
      throw error;
    }
  }

  /** Throws if the store lacks entries of the log. */
  requireComplete(): void {
    if (!this.tail.hasUnappliedChanges) return;
    const remedy =
      this.peerUrls.size > 1
        ? "Start all members with etcd, put a key (etcdctl put), stop them with SIGTERM"
        : "Start etcd with it, put a key (etcdctl put), stop it with SIGTERM";
    throw this.#refuse(`its last writes are only in its log. ${remedy}, and try again`);
  }

  /** Throws if etcd was started since the files were opened. */
  requireUnchanged(): void {
    if (this.#wrapErrors(() => isEtcdRunning(this.#wal) || fileVersionOf(this.backup.file) !== this.#fileVersion))
      throw this.#refuse("etcd was started while its store was being copied; stop etcd with SIGTERM, and try again");
  }

  revision(): number {
    return this.#wrapErrors(() => revisionIn(this.#store));
  }

  /**
   * Hashes the keys and leases. Members restored from the same backup have equal hashes, even if their files differ.
   */
  contentHash(): string {
    return this.#wrapErrors(() => {
      const hash = createHash("sha256");
      for (const bucket of ["lease", "key"]) {
        for (const row of this.#store.rows(bucket)) for (const part of row) hash.update(`${part.length} `).update(part);
      }
      return hash.digest("hex");
    });
  }

  [Symbol.dispose](): void {
    closeSync(this.backup.descriptor);
  }

  #wrapErrors<Result>(read: () => Result): Result {
    try {
      return read();
    } catch (error) {
      if (isSystemError(error) || error instanceof StorageError) throw this.#refuse(error.message);
      if (error instanceof BoltError) throw this.#refuse(`${etcdStorePath(this.#snap)}: ${error.message}`);
      const isUndecodable = [AssertionError, RangeError, SyntaxError, z.ZodError].some((type) => error instanceof type);
      throw isUndecodable ? this.#refuse("a record in its WAL or store is corrupt") : error;
    }
  }
}

/** Changes when the file is written or replaced. */
function fileVersionOf(file: string): string {
  const { ino, size, mtimeNs } = statSync(file, { bigint: true });
  return `${ino} ${size} ${mtimeNs}`;
}

function membersOf(
  log: EtcdLog,
  parts: { readonly snap: string; readonly store: BoltFile },
): ReadonlyMap<bigint, readonly string[]> {
  const members = new Members(baseMembership(log, parts), parts.store);
  for (const entry of log.entries()) if (entry.type === "membership") members.applyChange(entry);
  return members.peerUrls;
}

/** The index of the last request that the store is certain to have applied. */
function appliedIndexOf(store: BoltFile): number {
  for (const [name, value] of store.rows("meta"))
    if (Buffer.from(name).toString() === "consistent_index") return Number(Buffer.from(value).readBigUInt64BE());
  return 0;
}

/**
 * Returns the membership to which the log's configuration changes apply, or undefined if the log contains every change.
 * The store may also list members of earlier clusters, so it is used only if there is a gap between the snapshot and
 * the log.
 */
function baseMembership(
  log: EtcdLog,
  { snap, store }: { readonly snap: string; readonly store: BoltFile },
): EtcdMembership | undefined {
  const snapshot = readEtcdMembership(snap, log);
  const index = appliedIndexOf(store);
  if ((snapshot?.index ?? 0) + 1 >= (log.firstIndex ?? index + 1)) return snapshot;
  return { index, members: Array.from(store.rows("members"), ([id]) => decodeMemberId(id)) };
}

/** The key of a member's row is its id in hexadecimal. */
function decodeMemberId(key: Uint8Array): bigint {
  return BigInt(`0x${Buffer.from(key)}`);
}

const memberSchema = z.object({ peerURLs: z.array(z.string()).default([]) });

/** The members with their peer URLs. */
class Members {
  readonly peerUrls = new Map<bigint, readonly string[]>();
  readonly #snapshotIndex: number;
  readonly #appliedIndex: number;
  readonly #storedIds: ReadonlySet<bigint>;

  /** The store also lists members of earlier clusters. The snapshot says which ones are current. */
  constructor(membership: EtcdMembership | undefined, store: BoltFile) {
    this.#snapshotIndex = membership?.index ?? 0;
    this.#appliedIndex = appliedIndexOf(store);
    this.#storedIds = new Set(Array.from(store.rows("members"), ([id]) => decodeMemberId(id)));
    for (const id of membership?.members ?? []) this.peerUrls.set(id, []);
    for (const [id, member] of store.rows("members")) this.#updatePeerUrls(decodeMemberId(id), member);
  }

  /** Changes from before the snapshot contribute only the members' URLs. */
  applyChange({ index, data }: EtcdEntry): void {
    const fields = new MessageReader(data);
    let [type, id, member] = [0, 0n, new Uint8Array(0) as Uint8Array];
    for (let field = fields.next(); field !== 0; field = fields.next()) {
      if (field === 2) type = fields.number();
      else if (field === 3) id = BigInt.asUintN(64, fields.int64());
      else if (field === 4) member = fields.bytes();
      else fields.skip();
    }
    if (index > this.#snapshotIndex) {
      if (type === REMOVE) this.peerUrls.delete(id);
      else if (type !== UPDATE && !this.peerUrls.has(id) && this.#isAccepted(index, id, member))
        this.peerUrls.set(id, []);
    }
    this.#updatePeerUrls(id, member);
  }

  /**
   * etcd validates the addition of a member only when it applies the entry, so the log also contains rejected ones. The
   * store shows the outcome of applied entries. A later entry is rejected if one of its peer URLs is in use.
   */
  #isAccepted(index: number, id: bigint, member: Uint8Array): boolean {
    if (this.#storedIds.has(id)) return true;
    if (index <= this.#appliedIndex) return false;
    const usedUrls = [...this.peerUrls.values()].flat();
    return !decodePeerUrls(member).some((url) => usedUrls.includes(url));
  }

  #updatePeerUrls(id: bigint, member: Uint8Array): void {
    if (!this.peerUrls.has(id)) return;
    const urls = decodePeerUrls(member);
    if (urls.length > 0) this.peerUrls.set(id, urls);
  }
}

function decodePeerUrls(member: Uint8Array): readonly string[] {
  return member.length === 0 ? [] : memberSchema.parse(JSON.parse(Buffer.from(member).toString())).peerURLs;
}

/** The type of a change that removes a member. */
const REMOVE = 1;
/** The type of a change to an existing member's peer URLs. */
const UPDATE = 2;
