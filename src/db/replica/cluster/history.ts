// The record of a cluster's history: the facts that all members share, and that a "begin-history" command stores.
//
// Problem: cluster and member IDs are derived from the flags. If members 2 and 3 lose their disks while 1 is away, they
// bootstrap a second cluster with the same IDs. Its leader would replace the data of member 1, which is the only copy.
//
// Idea: after a bootstrap, a restore or forcing, the first leader commits a record with a random ID before the cluster
// serves (leader-history.ts). Members with different IDs reject each other's connections
// (db/adapters/peers/history-check.ts).
//
// A restore or forcing happens while no leader exists, so it leaves a `Recovery` in the store, which any member that
// receives the store can complete.
//
// The cluster ID, the epoch and the backup's hash are in the identity file instead, because a member needs them before
// it has a log.
import type { ByteReader, ByteWriter } from "../../../base/index.ts";

/** Where the data of a history comes from. All fields are undefined after a bootstrap. */
export interface HistoryOrigin {
  /** The ID of the history that was restored or forced, if it had one. */
  readonly parent?: bigint | undefined;
  /** Set by forcing: the last ancestor that began with a bootstrap or a restore. */
  readonly root?: bigint | undefined;
  /** The last restore that the data went through. */
  readonly source?: RestoreSource | undefined;
}

export interface RestoreSource {
  /** The IDs of the cluster and the history that wrote the backup, if the backup records them. */
  readonly clusterId?: bigint | undefined;
  readonly historyId?: bigint | undefined;
  /** The --initial-cluster-token of the restore. */
  readonly token?: string | undefined;
}

/** The facts that a history keeps when its cluster is upgraded. */
export interface HistoryFacts extends HistoryOrigin {
  /** Whether --auto-compaction-under-pressure=if-new applies, because no client relies on old revisions. */
  readonly compactsByDefault: boolean;
}

export interface History extends HistoryFacts {
  readonly id: bigint;
  /** The Unix time of the command in ms, according to the voters' clocks. */
  readonly beganAtMs: number;
}

/** A restore or forcing whose history has yet to begin. */
export interface Recovery extends HistoryOrigin {
  /** The minimum number of revisions to skip, or 0 to keep the revision and the old versions of the keys. */
  readonly bump: number;
  /** The parent's `beganAtMs`, if it is known. */
  readonly parentBeganAtMs?: number | undefined;
  /** Set by forcing, after which the cluster keeps its defaults and its users. */
  readonly kept?: Pick<HistoryFacts, "compactsByDefault"> | undefined;
}

/** What a member contributes if it is the leader that begins a history. */
export interface HistorySettings {
  /** The facts that an earlier release has stored outside the log. See legacy-history.ts. */
  readonly legacy?: HistoryFacts | undefined;
  /** Whether a history that begins without old revisions compacts under pressure by default. */
  readonly compactsIfNew?: boolean | undefined;
  /** If set, a new or restored cluster without users gets the user root, and authentication is enabled. */
  readonly rootPasswordHash?: string | undefined;
}

/** A member without an ID has yet to apply the command that records it, so it fits every history. */
export function areOtherHistories(one: bigint | undefined, other: bigint | undefined): boolean {
  return one !== undefined && other !== undefined && one !== other;
}

export function writeHistory(writer: ByteWriter, history: History): void {
  writer.int64(history.id);
  writer.uint64(history.beganAtMs);
  writer.boolean(history.compactsByDefault);
  writeOrigin(writer, history);
}

export function readHistory(reader: ByteReader): History {
  return {
    id: reader.uint64AsBigInt(),
    beganAtMs: reader.uint64(),
    compactsByDefault: reader.boolean(),
    ...readOrigin(reader),
  };
}

export function writeRecovery(writer: ByteWriter, recovery: Recovery): void {
  writer.uint64(recovery.bump);
  writer.optional(recovery.parentBeganAtMs, (ms) => writer.uint64(ms));
  writer.optional(recovery.kept, ({ compactsByDefault }) => writer.boolean(compactsByDefault));
  writeOrigin(writer, recovery);
}

export function readRecovery(reader: ByteReader): Recovery {
  return {
    bump: reader.uint64(),
    parentBeganAtMs: reader.optional(() => reader.uint64()),
    kept: reader.optional(() => ({ compactsByDefault: reader.boolean() })),
    ...readOrigin(reader),
  };
}

function writeOrigin(writer: ByteWriter, { parent, root, source }: HistoryOrigin): void {
  for (const id of [parent, root]) writer.optional(id, (known) => writer.int64(known));
  writer.optional(source, ({ clusterId, historyId, token }) => {
    for (const id of [clusterId, historyId]) writer.optional(id, (known) => writer.int64(known));
    writer.optional(token, (text) => writer.text(text));
  });
}

function readOrigin(reader: ByteReader): HistoryOrigin {
  const readId = (): bigint => reader.uint64AsBigInt();
  return {
    parent: reader.optional(readId),
    root: reader.optional(readId),
    source: reader.optional(() => ({
      clusterId: reader.optional(readId),
      historyId: reader.optional(readId),
      token: reader.optional(() => reader.text()),
    })),
  };
}
