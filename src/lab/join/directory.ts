// A host's data directory as the judges see it. The shipped start writes the files, and this only reads them.
import path from "node:path";
import type { MemberId } from "../../base/index.ts";
import { type MemberIdentity, readDrawnId, readIdentity } from "../../server/start/index.ts";
import { DATA_LAYOUT, VirtualFiles } from "../engine/index.ts";
import type { Step } from "./situations.ts";
import type { WatchedDisk } from "./watched-disk.ts";

/** An identity that a directory has had, with observations that the process never reads. */
export interface StoredIdentity extends Pick<MemberIdentity, "clusterId" | "memberId" | "firstMembers"> {
  readonly sinceMs: number;
  isRemoved: boolean;
  hasForked?: boolean;
  epoch: bigint | undefined;
  /** Why its member must be replaced. It counts as a lost disk from then on. */
  doubt: Doubt | undefined;
  /** Set for an older volume: the term of the leader that knows what it has acknowledged. */
  knownInTerm: number | undefined;
  /** All voters have moved, and it has no new epoch yet. */
  leavesEpoch: boolean;
  /** Undefined until a member has started under it. */
  disk: WatchedDisk | undefined;
  /** The kinds of message that it has sent at least once. */
  readonly firsts: Set<Step>;
}

/** "unfit": its identity says that it must be replaced. */
type Doubt = "damaged" | "moved" | "rolled back" | "unfit";

/** The paths that each partial loss takes. "data" leaves only files that mean nothing without an identity. */
const LOST_PATHS = {
  log: [DATA_LAYOUT.wal],
  identity: [DATA_LAYOUT.identity],
  data: [DATA_LAYOUT.identity, DATA_LAYOUT.wal, DATA_LAYOUT.store],
};

export const DATA_DIRECTORY = path.dirname(DATA_LAYOUT.member);

const UNREADABLE = "{";

export type PartialLoss = keyof typeof LOST_PATHS;

/** A loss of the identity replaces this object. */
export class WatchedDirectory {
  files: VirtualFiles;
  /** It holds a part of a member's data. No member may start on it, so it counts as empty. */
  readonly lacksIdentity: boolean;
  /** Its identity is unreadable. Like any data, it forbids a new cluster. */
  isUnreadable = false;
  /** It belongs to a cluster or an epoch that a mistake has begun. No judge watches that. */
  isForeign = false;
  /** The id under which it may become a first member. */
  drawnId: MemberId | undefined;
  identity: StoredIdentity | undefined;
  /** A power loss may take an identity that wasn't synced, or bring back one that was being moved aside. */
  readonly #identities: StoredIdentity[] = [];

  constructor(files = new VirtualFiles(), { lacksIdentity = false } = {}) {
    this.files = files;
    this.lacksIdentity = lacksIdentity;
  }

  /**
   * Reads the files again. Returns the identity if it is new. Throws ServerConfigError if a file is damaged.
   * `isForeign` judges an identity.
   */
  refresh(nowMs: number, isForeign: (found: MemberIdentity) => boolean): StoredIdentity | undefined {
    const { files } = this;
    this.isUnreadable = files.exists(DATA_LAYOUT.identity) && files.read(DATA_LAYOUT.identity) === UNREADABLE;
    if (this.lacksIdentity || this.isUnreadable) return undefined;
    this.drawnId = readDrawnId(DATA_LAYOUT, this.files);
    this.identity = undefined;
    const found = readIdentity(DATA_LAYOUT.identity, this.files);
    this.isForeign = found !== undefined && isForeign(found);
    if (found === undefined || this.isForeign) return undefined;
    const { clusterId, memberId, firstMembers, removed: isRemoved, epoch, unfit } = found;
    this.identity = this.#identities.find((known) => known.clusterId === clusterId && known.memberId === memberId);
    if (this.identity !== undefined) {
      this.identity.isRemoved = isRemoved;
      this.identity.hasForked = found.forked === true;
      this.identity.leavesEpoch &&= epoch === this.identity.epoch;
      this.identity.epoch = epoch;
      // A power loss may take the mark.
      if (unfit !== undefined) this.identity.doubt = "unfit";
      else if (this.identity.doubt === "unfit")
        this.identity.doubt = this.identity.knownInTerm === undefined ? undefined : "rolled back";
      return undefined;
    }
    this.identity = {
      clusterId,
      memberId,
      firstMembers,
      isRemoved,
      epoch,
      doubt: undefined,
      knownInTerm: undefined,
      leavesEpoch: false,
      sinceMs: nowMs,
      disk: undefined,
      firsts: new Set(),
    };
    this.#identities.push(this.identity);
    return this.identity;
  }

  distrust(doubt: Doubt): void {
    if (this.identity !== undefined) this.identity.doubt = doubt;
  }

  /** Replaces the files by an older snapshot with the same identity. */
  rollBack(files: VirtualFiles, { knownInTerm }: { readonly knownInTerm: number }): void {
    this.files = files;
    this.distrust("rolled back");
    if (this.identity !== undefined) this.identity.knownInTerm = knownInTerm;
  }

  /** The operator allows further repairs. */
  forgetRepairs(): void {
    if (!this.files.exists(DATA_LAYOUT.repairs)) return;
    this.files.remove(DATA_LAYOUT.repairs);
    this.files.sync(DATA_DIRECTORY);
  }

  withDamagedIdentity(): WatchedDirectory {
    this.files.write(DATA_LAYOUT.identity, UNREADABLE);
    this.files.sync(DATA_LAYOUT.identity);
    this.files.sync(DATA_LAYOUT.member);
    return Object.assign(new WatchedDirectory(this.files), { isUnreadable: true });
  }

  /** Deletes a part of the data of a member that has run, and returns what is left. */
  without(loss: PartialLoss): WatchedDirectory {
    for (const lost of LOST_PATHS[loss]) this.files.remove(lost);
    this.files.sync(DATA_LAYOUT.member);
    if (loss !== "log") return new WatchedDirectory(this.files, { lacksIdentity: loss === "identity" });
    this.distrust("damaged");
    return this;
  }
}
