// The payload of a Raft snapshot: the name of the storage engine that holds the store, instead of a copy of the store.
import { ByteReader, ByteWriter } from "../../../base/index.ts";
import type { LogIndex } from "../../../raft/index.ts";

const FORMAT_VERSION = 1;
const NAME = /^store-([1-9][0-9]{0,14})$/;

/** The engine of a member that has never received a snapshot. */
export const FIRST_ENGINE = "store-1";

export interface SnapshotRef {
  readonly engine: string;
  /** The store had durably applied at least this index when the reference was written. */
  readonly appliedIndex: LogIndex;
}

export function encodeSnapshotRef({ engine, appliedIndex }: SnapshotRef): Uint8Array {
  const writer = new ByteWriter(32);
  writer.uint8(FORMAT_VERSION);
  writer.uint64(appliedIndex);
  writer.text(engine);
  return writer.finish();
}

/** Decodes a snapshot's payload. Returns undefined if the bytes are not a valid SnapshotRef. */
export function decodeSnapshotRef(bytes: Uint8Array): SnapshotRef | undefined {
  const reader = new ByteReader(bytes);
  const version = reader.uint8();
  const appliedIndex = reader.uint64();
  const engine = reader.text();
  return reader.isFullyRead && version === FORMAT_VERSION && NAME.test(engine) ? { engine, appliedIndex } : undefined;
}

/** Whether a replica can have chosen this name for an engine. */
export function isEngineName(name: string): boolean {
  return NAME.test(name);
}

/** Returns an engine name whose number is higher than that of FIRST_ENGINE and of all `names`. */
export function nextEngineName(names: readonly string[]): string {
  // A name that is not of the form "store-N" counts as 0, and so has no effect.
  const numbers = names.map((name) => Number(NAME.exec(name)?.[1] ?? 0));
  return `store-${Math.max(1, ...numbers) + 1}`;
}
