// The fatal errors of storage. Each message is one line: what is wrong, in which file, and what to do.

/**
 * A disk operation failed, for example a sync, or a write to a full disk. It is then unknown what is durable, so the
 * process must stop instead of retrying.
 */
export class StorageError extends Error {
  override readonly name = "StorageError";
}

/** What to do about lost or corrupt files. They may be the only copy of the data, so it never says to discard them. */
export const RECOVERY_ADVICE =
  "Keep the data directory. If the other members have a quorum, replace this member. " +
  "Otherwise, try to rescue the data with keelson snapshot save --data-dir, or restore a backup into another directory";

/** Something that was durable is damaged or missing. Nothing has been changed on the disk. */
export class CorruptionError extends Error {
  override readonly name = "CorruptionError";
  /** The file and what is wrong with it, without the advice that `message` adds. */
  readonly damage: string;

  constructor(file: string, problem: string) {
    super(`${file}: ${problem}; nothing was changed. ${RECOVERY_ADVICE}`);
    this.damage = `${file}: ${problem}`;
  }
}

/** The files are intact, but belong to another member or cluster, or to a newer version of Keelson. */
export class IncompatibleError extends Error {
  override readonly name = "IncompatibleError";
}

/** A log file belongs to another member, identified by `owner`. */
export class ForeignLogError extends IncompatibleError {
  readonly owner: { readonly clusterId: bigint; readonly memberId: bigint };

  constructor(message: string, owner: ForeignLogError["owner"]) {
    super(message);
    this.owner = owner;
  }
}
