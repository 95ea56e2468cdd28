// The interface through which startup reaches the WAL files and the storage engines.
import type { ApiHost } from "../../db/api/index.ts";
import type { MemberStorage } from "../../db/member/index.ts";
import type { Backup } from "../../db/mvcc/index.ts";
import type { DiskReader, Identity, StorageError, WalOptions, Work } from "../../db/wal/index.ts";
import type { DataLayout } from "../identity/index.ts";
import type { ConversionInput } from "./convert-store.ts";

/** The directory of a log. Failures are StorageErrors. */
interface LogFiles
  extends DiskReader,
    Pick<MemberStorage, "openDisk">,
    Pick<WalOptions, "needsResize" | "mayKeepSpare"> {
  perform(work: Work): Promise<void>;
  close(): Promise<void>;
}

/** node-storage.ts implements this interface for a server. */
export interface StorageAdapters {
  readonly scheduler: ApiHost["scheduler"];
  /** See ReplicaStorage.capacityBytes. */
  readonly capacityBytes: number;
  /** Overrides the size of the log's files. */
  readonly segmentBytes?: number | undefined;
  openLog(directory: string): LogFiles;
  /** Converts the store of an earlier release, which `openEngines` cannot write. */
  convertStore?(layout: DataLayout, input: ConversionInput): Promise<void>;
  openEngines(
    directory: string,
    options: {
      readonly identity: Identity;
      readonly onFailure: (error: StorageError) => void;
    },
  ): MemberStorage["engines"] & { close(): Promise<void> };
  /** Returns the file system of the log if the store is on another one. Both directories must exist. */
  separateLogVolume?(layout: Pick<DataLayout, "wal" | "store">): MemberStorage["logVolume"];
  /** Throws StorageError if the directory has too little free space to run a member. */
  requireFreeSpace(directory: string): void;
  /** Replaces a small file atomically and durably, without blocking the event loop. */
  replaceFile(file: string, text: string): Promise<void>;
  /** Saves a backup if it fits, and otherwise rejects with a system error. If the method is absent, none is saved. */
  saveBackup?(file: string, backup: Backup): Promise<void>;
}
