// The datastore of a member: a function from a state and a command to the next state, a result and events.

import { assert, finish, type Steps } from "../../base/index.ts";
import { type Backup, type BackupTime, backupOf, originBucket } from "./backup.ts";
import type { BucketRows } from "./bolt/writer.ts";
import { bytesOf, END_OF_KEYS, type KeyText } from "./bytes.ts";
import { isReadOnly, TXN_VISITS_MAX } from "./check-request.ts";
import { continueCompaction, isCompactionHeld, isRetained, startCompaction } from "./compaction.ts";
import { deferHash, type HashKv, hashKv, hashState } from "./hash.ts";
import { type KeyInterval, keyInterval } from "./key-index.ts";
import type { KeyLeaseSchedule } from "./key-leases.ts";
import type { LeaseId, StoredKeyValue } from "./key-value.ts";
import type { Lease } from "./lease-record.ts";
import { TTL_SECONDS_MAX } from "./lessor.ts";
import type { DeferredHash } from "./pending-hash.ts";
import { executeRange, RangeCursor } from "./range.ts";
import {
  type Applied,
  type Command,
  type CommandResult,
  type ExpireCommand,
  isRefused,
  type KeyEvent,
  type RangeRequest,
  type Refused,
  type RevokeCommand,
  refuse,
  type StoreRangeResult,
  type StoreTxnResult,
  type TxnRequest,
} from "./requests.ts";
import { ResponseRecords } from "./response-records.ts";
import { revisionKey } from "./revision.ts";
import { writeSnapshot } from "./snapshot.ts";
import { COST, StepBudget } from "./step-budget.ts";
import type { Engine } from "./storage/engine.ts";
import {
  measuringState,
  memoryBytesOf,
  openingState,
  readNumber,
  type StoreState,
  writeNumber,
} from "./store-state.ts";
import { executeTxn, type TxnRun } from "./txn.ts";
import { eventsBetween, type HistoryChunk, previousOf, type RevisionEvents, scanHistory } from "./watch/history.ts";
import { WriteTxn } from "./write-txn.ts";

/** What a store has done since it was opened, for metrics. */
export interface OperationCounts {
  puts: number;
  deletes: number;
  txns: number;
  ranges: number;
  /** Records that compactions have deleted. */
  compacted: number;
}

/** A store whose rows are intact, but whose keys don't fit into the memory that it may use. */
export interface OversizedStore {
  /** It needs at most this much. */
  readonly memoryBytes: number;
}

export interface ApplyingOptions {
  readonly budget?: StepBudget;
  /** Whether a client waits for the answer. If not, records that only the answer needs aren't read. */
  readonly isAnswered?: boolean;
}

/**
 * What a store is in the middle of. Commands, large commits and the opening of a successor each take several turns.
 *
 *   phase        reads of keys see   what must wait
 *   settled      the present         nothing
 *   applying     the state before    the next command, `commit`, `backup`, `hash`, `leasedKeys`
 *   committing   the present         `commit` and `backup`, which would write all remaining rows in one turn
 *   replaced     a refusal           everything: the successor takes over
 *
 * A command that is applied during a large commit makes the phase "applying".
 */
export type StorePhase = "settled" | "applying" | "committing" | "replaced";

/** The prefix of values that the layers above keep in the store: alarms, members, … */
const LAYERS_ABOVE = "+";
const AFTER_LAYERS_ABOVE = ",";

/**
 * The datastore. Commands are applied in the order of the log. Reads see their changes immediately; the engine receives
 * them with `commit`, many at a time.
 */
export class Store {
  /** Keys put and deleted, transactions applied, and ranges read outside of transactions. */
  readonly operations: OperationCounts = { puts: 0, deletes: 0, txns: 0, ranges: 0, compacted: 0 };
  private readonly engine: Engine;
  private readonly state: StoreState;
  /** The revision at the last `commit`. */
  private committedRevision: number;
  private isCommitting = false;
  /** Commits to the engine that may not be durable yet, oldest first. */
  private readonly unflushed: {
    readonly commit: number;
    readonly appliedIndex: number;
    readonly appendedBytes: number;
  }[] = [];
  /** The buffer's `appendedBytes` at the last durable commit. */
  private durableBytes = 0;
  private _appliedIndex: number;
  private isApplying = false;
  /** 0 after opening: a crashed process may have left its last commits in the system's page cache only. */
  private _durableAppliedIndex = 0;

  /**
   * Opens the store in `engine`, or creates one in an empty engine. The store must be the engine's only writer.
   * `state`: from `opening`.
   */
  constructor(engine: Engine, state = finish(openingState(engine, Number.POSITIVE_INFINITY))) {
    assert(state !== undefined, "without a limit every store fits");
    this.engine = engine;
    this.state = state;
    this.committedRevision = state.revision;
    this._appliedIndex = readNumber(state.buffer, "consistent_index") ?? 0;
  }

  /** Opens the store in steps of about 1 ms, unless its `memoryBytes` would exceed the limit. May be stopped early. */
  static *opening(engine: Engine, memoryBytesMax: number): Steps<Store | OversizedStore> {
    const state = yield* openingState(engine, memoryBytesMax);
    return state === undefined ? { memoryBytes: yield* measuringState(engine) } : new Store(engine, state);
  }

  get phase(): StorePhase {
    if (this.state.isReplaced) return "replaced";
    if (this.isApplying) return "applying";
    return this.isCommitting ? "committing" : "settled";
  }

  /** The revision of the last transaction that changed something; 1 in a new store. */
  get revision(): number {
    return this.state.revision;
  }

  /** Reads below this revision are refused; -1 before the first compaction. */
  get compactRevision(): number {
    return this.state.compactRevision;
  }

  /** The newest compaction revision whose records are all deleted, or -1. */
  get finishedCompactRevision(): number {
    return this.state.finishedCompactRevision;
  }

  /** The bytes of all keys and values in the engine, regardless of the space that it uses. */
  get sizeBytes(): number {
    return this.state.buffer.sizeBytes;
  }

  /**
   * The estimated memory of keys, revisions and leases, without values. It shrinks only when keys are deleted and
   * compacted.
   */
  get memoryBytes(): number {
    return memoryBytesOf(this.state);
  }

  /** How many keys exist. */
  get liveKeys(): number {
    return this.state.index.liveKeys;
  }

  /** Whether a further compaction may free something: there are overwritten versions or deletions, and later revisions. */
  get isCompactable(): boolean {
    const { buffer, index, revision, compactRevision } = this.state;
    return buffer.keyRows > index.liveKeys && compactRevision < revision;
  }

  /** Rows that wait for `commit`. */
  get pendingWrites(): number {
    return this.state.buffer.pendingWrites;
  }

  /** Commits that the engine has made durable since it was opened. */
  get flushedCommits(): number {
    return this.engine.flushedCommits;
  }

  /** Commits that the engine hasn't made durable yet. It may hold their rows in memory. */
  get unflushedCommits(): number {
    return this.engine.commits - this.engine.flushedCommits;
  }

  /** The log's index at the last `commit`; after opening, the index up to which the engine has applied the log. */
  get appliedIndex(): number {
    return this._appliedIndex;
  }

  /**
   * The engine holds everything up to this index durably, so the log may be compacted up to here. 0 until a commit
   * since the opening is durable.
   */
  get durableAppliedIndex(): number {
    this.noteFlushed();
    return this._durableAppliedIndex;
  }

  /** The bytes of the revisions that aren't durable in the engine yet, committed or not. They are in memory. */
  get unflushedBytes(): number {
    this.noteFlushed();
    return this.state.buffer.appendedBytes - this.durableBytes;
  }

  private noteFlushed(): void {
    while (this.unflushed[0] !== undefined && this.unflushed[0].commit <= this.engine.flushedCommits) {
      const { appliedIndex, appendedBytes } = this.unflushed[0];
      this.unflushed.shift();
      this._durableAppliedIndex = appliedIndex;
      this.durableBytes = appendedBytes;
    }
  }

  /** How many keys exist in a range. */
  countKeys({ key, rangeEnd }: Pick<RangeRequest, "key" | "rangeEnd">): number {
    const newest = { at: Number.POSITIVE_INFINITY, keysMax: Number.POSITIVE_INFINITY };
    return this.state.index.count(keyInterval(key, rangeEnd), newest).count;
  }

  /** Reads a small range at once. */
  range(request: RangeRequest): StoreRangeResult | Refused {
    return finish(this.ranging(request));
  }

  /** Reads a whole range in steps. */
  ranging(request: RangeRequest): Steps<StoreRangeResult | Refused> {
    this.operations.ranges++;
    return executeRange(this.state, request, { window: this.state, budget: new StepBudget() });
  }

  /** Opens a range of any size, to read it in chunks. It must be released. */
  openRange(request: RangeRequest): RangeCursor | Refused {
    this.operations.ranges++;
    return RangeCursor.open(this.state, request, this.state);
  }

  /** A read-only transaction, which sees one revision. Transactions with writes go through the log. */
  *readTxn(request: TxnRequest): Steps<StoreTxnResult | Refused> {
    assert(isReadOnly(request), "a transaction that writes goes through the log");
    const run = { budget: new StepBudget(), answer: new ResponseRecords({ isAnswered: true }) };
    const reading = { at: this.state.compactRevision };
    this.state.openReads.add(reading);
    try {
      const bounded = { request, visitsMax: TXN_VISITS_MAX };
      const result = yield* executeTxn(this.state, bounded, { ...run, txn: new WriteTxn(this.state, run) });
      if (this.state.isReplaced) return refuse("store-replaced");
      return run.answer.isCut ? refuse("answer-too-large") : result;
    } finally {
      this.state.openReads.delete(reading);
    }
  }

  /** `applying` in one call. Puts bypass the generators, which would take as long as the put itself. */
  apply(command: Command, options: ApplyingOptions = {}): Applied {
    if (command.type !== "put") return finish(this.applying(command, options));
    const run = this.begin(command, options);
    return this.end(run, answer(command.type, run.txn.put(command.request)));
  }

  /**
   * Applies a command, or refuses it without a change. Between two steps, readers see the store as it was before, and
   * nothing may be applied, committed or hashed.
   */
  *applying(command: Command, options: ApplyingOptions = {}): Steps<Applied> {
    const run = this.begin(command, options);
    const result = yield* this.execute(command, run);
    if (command.type === "txn") this.operations.txns++;
    return this.end(run, result);
  }

  private begin(command: Command, { budget = new StepBudget(), isAnswered = true }: ApplyingOptions): TxnRun {
    assert(!this.isApplying, "commands are applied one after the other");
    this.isApplying = true;
    const answer = new ResponseRecords({ isAnswered });
    this.state.lessor.beginCommand();
    const timeMs = "timeMs" in command ? command.timeMs : undefined;
    return { budget, answer, txn: new WriteTxn(this.state, { budget, answer }, timeMs) };
  }

  private end({ txn, answer }: TxnRun, whole: CommandResult | Refused): Applied {
    const result = answer.isCut ? { ...whole, isCut: true as const } : whole;
    const events = txn.finish();
    this.isApplying = false;
    this.operations.puts += txn.puts;
    this.operations.deletes += txn.deletes;
    return { result, events };
  }

  private *execute(command: Command, run: TxnRun): Steps<CommandResult | Refused> {
    switch (command.type) {
      case "put":
        return answer(command.type, run.txn.put(command.request));
      case "increment":
        return answer(command.type, run.txn.increment(command.request));
      case "delete-range":
        return answer(command.type, yield* run.txn.deleteRange(command.request));
      case "txn":
        return answer(command.type, yield* executeTxn(this.state, command, run));
      case "compact":
        return startCompaction(this.state, command.revision) ?? { type: command.type, revision: this.state.revision };
      case "lease-grant":
        return this.grant(command);
      case "lease-revoke":
        return yield* this.revoke(command, run);
      case "lease-expire":
        return yield* this.expire(command, run);
      default:
        for (const { id, remainingSeconds } of command.checkpoints) this.state.lessor.checkpoint(id, remainingSeconds);
        return { type: command.type, revision: this.state.revision };
    }
  }

  private grant({ id, ttlSeconds }: { readonly id: LeaseId; readonly ttlSeconds: number }): CommandResult | Refused {
    const { lessor, revision } = this.state;
    if (id === 0n) return refuse("lease-not-found");
    if (ttlSeconds > TTL_SECONDS_MAX) return refuse("lease-ttl-too-large");
    if (lessor.lookup(id) !== undefined) return refuse("lease-exists");
    lessor.grant({ id, ttlSeconds, remainingSeconds: 0 });
    return { type: "lease-grant", revision, id, ttlSeconds };
  }

  /** Deletes all keys of a lease in one revision, in their order. */
  private *revoke({ id, barMs, timeMs = 0 }: RevokeCommand, { txn }: TxnRun): Steps<CommandResult | Refused> {
    const { lessor, revision } = this.state;
    if (barMs !== undefined) lessor.barred.add(id, { timeMs, barMs });
    if (lessor.lookup(id) === undefined)
      return barMs === undefined ? refuse("lease-not-found") : { type: "lease-revoke", revision };
    yield* txn.deleteAll(lessor.keysOf(id));
    lessor.revoke(id);
    return { type: "lease-revoke", revision: txn.revision };
  }

  private *expire({ timeMs, countMax, orphans }: ExpireCommand, { txn, budget }: TxnRun): Steps<CommandResult> {
    const { lessor } = this.state;
    const { keyLeases } = lessor;
    const keyless = orphans.filter((id) => (keyLeases.get(id)?.orphan ?? 0) > 0);
    const ended = new Set([...keyLeases.overdueAt(timeMs, countMax), ...keyless]);
    for (const id of ended) {
      yield* txn.deleteAll(lessor.keysOf(id));
      if (budget.spend(COST.changeKey)) yield;
    }
    // In one step, because readers must find the lease of every key that they still see.
    for (const id of ended) lessor.revoke(id);
    return { type: "lease-expire", revision: txn.revision, expired: ended.size };
  }

  get keyLeases(): KeyLeaseSchedule {
    return this.state.lessor.keyLeases;
  }

  /** The key leases that the last command has made ordinary, as they were before. */
  get convertedLeases(): readonly Lease[] {
    return this.state.lessor.converted;
  }

  /** The leases that the puts of the last command have granted. */
  get grantedLeases(): readonly Omit<Lease, "remainingSeconds">[] {
    return this.state.lessor.granted;
  }

  get leaseCount(): number {
    return this.state.lessor.size;
  }

  /** See Lessor.ordinary. */
  ordinaryLeases(): Generator<Lease, void, undefined> {
    return this.state.lessor.ordinary();
  }

  lease(id: LeaseId): Lease | undefined {
    return this.state.lessor.lookup(id);
  }

  leases(): readonly Lease[] {
    return this.state.lessor.leases();
  }

  /** See Lessor.ids. */
  leaseIds(): Iterable<LeaseId> {
    return this.state.lessor.ids();
  }

  /** See Lessor.attachments. */
  leasedKeys(): Iterable<readonly [KeyText, LeaseId]> {
    assert(!this.isApplying, "a command is read as a whole");
    return this.state.lessor.attachments();
  }

  leaseKeyCount(id: LeaseId): number {
    return this.state.lessor.keyCount(id);
  }

  /**
   * The first key of a lease that isn't below `from`. A replaced store doesn't know, and answers as if the lease had
   * every key.
   */
  leaseKeyFrom(id: LeaseId, from: KeyInterval["from"]): KeyInterval["from"] | undefined {
    if (this.state.isReplaced) return from < END_OF_KEYS ? from : undefined;
    return this.state.lessor.keyFrom(id, from);
  }

  /** The keys that are deleted with a lease, in order. */
  leaseKeys(id: LeaseId): readonly Uint8Array[] {
    return [...this.iterateLeaseKeys(id)];
  }

  /** The same, to be read in steps. Later changes don't affect the result. */
  iterateLeaseKeys(id: LeaseId): Iterable<Uint8Array> {
    return asBytes(this.state.lessor.keysSeenOf(id));
  }

  /**
   * A compaction deletes its records in the background, in any phase. "held": it waits for a reader of the records that
   * it would delete next.
   */
  get compaction(): "done" | "running" | "held" {
    if (this.state.compaction === undefined) return "done";
    return isCompactionHeld(this.state) ? "held" : "running";
  }

  /**
   * Visits at most `chunkSize` keys and deletes at most as many records. True: nothing is left. Results of reads and
   * hashes don't change.
   */
  continueCompaction(chunkSize: number): boolean {
    return continueCompaction(this.state, chunkSize, this.operations);
  }

  /** The history from revision `from` to `to` (both included), one element per revision that changed something. */
  history(bounds: { readonly from: number; readonly to: number }): Iterable<RevisionEvents> {
    assert(bounds.from >= this.compactRevision, "history is read where it was not compacted");
    return eventsBetween(this.state, bounds);
  }

  /** Until `releaseHistory`, compaction deletes nothing that a reader at `read.at` needs. That must still be there. */
  holdHistory(read: { readonly at: number }): void {
    assert(isRetained(this.state, read.at), "history is held before it is compacted");
    this.state.openReads.add(read);
  }

  releaseHistory(read: { readonly at: number }): void {
    this.state.openReads.delete(read);
  }

  /** A part of the history, to read it in steps. */
  scanHistory(chunk: Parameters<typeof scanHistory>[1]): HistoryChunk {
    assert(isRetained(this.state, chunk.from.main), "history is read where it was not compacted");
    return scanHistory(this.state, chunk);
  }

  /** The version before an event of this store; undefined if there was none, or if it was compacted. */
  previousOf(event: KeyEvent): StoredKeyValue | undefined {
    return previousOf(this.state, event);
  }

  /** A value of the layers above. It becomes durable together with the commands around it. */
  getMeta(name: string): Uint8Array | undefined {
    return this.state.buffer.get("meta", bytesOf(LAYERS_ABOVE + name));
  }

  /** `name` is ASCII, at most 60 characters. */
  putMeta(name: string, value: Uint8Array): void {
    this.state.buffer.put("meta", bytesOf(LAYERS_ABOVE + name), value);
  }

  /**
   * Removes and commits everything that belongs to a cluster: the values of the layers above, and the applied index.
   * For a copy that starts a new one.
   */
  forgetCluster(): void {
    const { buffer } = this.state;
    const ofLayersAbove = buffer.range("meta", { from: bytesOf(LAYERS_ABOVE), to: bytesOf(AFTER_LAYERS_ABOVE) });
    for (const [key] of [...ofLayersAbove]) buffer.remove("meta", key);
    buffer.remove("meta", bytesOf("consistent_index"));
    buffer.commit();
    this._appliedIndex = 0;
  }

  /**
   * Raises the revision by `by`, and compacts the history up to there. For a copy whose clients may have seen later
   * revisions than it has: they receive "compacted", instead of missing events until the old revision is reached again.
   */
  bumpRevision(by: number): void {
    this.state.revision += by;
    const refused = startCompaction(this.state, this.state.revision);
    assert(refused === undefined, "a revision that was just made is not compacted");
  }

  /**
   * Writes `rowCount` rows of the next commit ahead of it, so that the commit doesn't block the event loop for long. A
   * crash in between loses nothing: the log still has the commands. That also holds for rows of the command that is
   * being applied. False: fewer rows can be written ahead.
   */
  commitAhead(rowCount: number): boolean {
    const isAhead = this.state.buffer.commitAhead(rowCount);
    this.isCommitting ||= isAhead;
    return isAhead;
  }

  /** Commits everything so far to the engine, with the index up to which the log was applied. */
  commit(appliedIndex: number): void {
    assert(!this.isApplying, "a command is committed as a whole");
    assert(appliedIndex >= this._appliedIndex, "the applied index never decreases");
    this._appliedIndex = appliedIndex;
    writeNumber(this.state.buffer, "consistent_index", appliedIndex);
    writeNumber(this.state.buffer, "revision", this.state.revision);
    const { latestTimeMs } = this.keyLeases;
    if (latestTimeMs > 0) writeNumber(this.state.buffer, "clusterTimeMs", latestTimeMs);
    this.state.buffer.commit();
    this.committedRevision = this.state.revision;
    this.isCommitting = false;
    this.unflushed.push({
      commit: this.engine.commits,
      appliedIndex,
      appendedBytes: this.state.buffer.appendedBytes,
    });
  }

  /**
   * The store as of the last `commit`, as a stream for SnapshotLoader, in chunks of about this size. The store may
   * change meanwhile.
   */
  snapshot(chunkBytes = 65_536): Generator<Uint8Array, void, undefined> {
    const keysTo = revisionKey({ main: this.committedRevision + 1, sub: 0 });
    return writeSnapshot(this.engine.view(), { keysTo, chunkBytes });
  }

  /**
   * The store as an etcd snapshot file, after `others`: buckets whose names come before "keelson". With `clusterId`, it
   * records its origin, and `time` if keys expire. Nothing may have changed since the last `commit`, but the store may change meanwhile.
   */
  backup(others: readonly BucketRows[] = [], clusterId?: bigint, time?: BackupTime): Backup {
    const expiring = this.keyLeases.size > 0 ? time : undefined;
    const origin = clusterId === undefined ? [] : [originBucket({ clusterId, revision: this.revision }, expiring)];
    const { rows, sizeBytes } = this.state.buffer;
    const leases = this.keyLeases.size > 0 ? this.leaseCount : 0;
    return backupOf(this.engine.view(), { rows, sizeBytes, leases }, [...others, ...origin]);
  }

  /**
   * Another store replaces this one. Frees the memory of keys and leases, even if a slow reader still holds the store.
   */
  replaced(): void {
    this.state.isReplaced = true;
    this.state.index.release();
    this.state.lessor.release();
  }

  /** See HashKv; `revision` 0: now. */
  hashKv(revision: number): Steps<HashKv | Refused> {
    return hashKv(this.state, revision);
  }

  /** `deferHash`, after the command that is being applied. */
  *hashing(): Steps<DeferredHash | Refused> {
    while (this.isApplying) yield;
    return this.state.isReplaced ? refuse("store-replaced") : this.deferHash();
  }

  /** Takes the current `hash` without finishing a compaction first. The result stays empty if the store is replaced. */
  deferHash(): DeferredHash {
    assert(!this.isApplying, "a command is hashed as a whole");
    return deferHash(this.state);
  }

  /** A hash of everything that the log determines; equal on members at the same index. Finishes a compaction first. */
  hash(): number {
    assert(!this.isApplying, "a command is hashed as a whole");
    return hashState(this.state);
  }
}

function* asBytes(keys: Iterable<KeyText>): Generator<Uint8Array, void, undefined> {
  for (const key of keys) yield bytesOf(key);
}

function answer<Type extends CommandResult["type"], Result extends object>(
  type: Type,
  result: Result | Refused,
): ({ readonly type: Type } & Result) | Refused {
  return isRefused(result) ? result : { type, ...result };
}
