// The checkers' view of a host's data directory, whose files the production startup code writes. Also provides the
// faults that corrupt or delete these files.
import path from "node:path";
import type { MemberId } from "../../base/index.ts";
import { type MemberIdentity, readIdentity, readProvisionalId } from "../../server/start/index.ts";
import { DATA_LAYOUT, VirtualFiles } from "../engine/index.ts";
import type { Step } from "./coverage-counters.ts";
import type { WatchedDisk } from "./watched-disk.ts";

/** A member identity that was found in a directory, plus checker state that the server never sees. */
export interface StoredIdentity extends Pick<MemberIdentity, "clusterId" | "memberId" | "firstMembers"> {
  readonly sinceMs: number;
  isRemoved: boolean;
  hasForked?: boolean;
  epoch: bigint | undefined;
  marks: Pick<MemberIdentity, "unfit" | "moveId" | "isCopy">;
  /** Every fault that the simulator has injected into this member's data. Only these justify its replacement. */
  readonly injectedFaults: Set<InjectedFault>;
  /** Why the member must be replaced. Once this is set, its disk counts as lost. */
  replacementReason: ReplacementReason | undefined;
  /** Set if the volume was rolled back: the term of the leader that remembers the member's lost acknowledgements. */
  rollbackTerm: number | undefined;
  /** Set once that leader has detected the rollback and reached the member, with its commit index at that time. */
  detectedRollback?: { readonly commitIndex: number; readonly atMs: number } | undefined;
  /** True if all voters have changed their addresses, and this member has not yet written a new epoch. */
  needsNewEpoch: boolean;
  /** Undefined until a member has started with this identity. */
  disk: WatchedDisk | undefined;
  /** The kinds of message that the member has sent at least once. */
  readonly completedSteps: Set<Step>;
}

/** The faults after which a member's disk counts as lost. */
type DataLoss = "damaged" | "moved" | "rolled back";

export type InjectedFault = DataLoss | "CORRUPT alarm" | "unmounted log";

/** A reason to replace a member. "unfit" means that its identity file is marked for replacement. */
type ReplacementReason = DataLoss | "unfit";

/** The paths that each kind of partial data loss deletes. After "data", no meaningful files remain. */
const LOST_PATHS = {
  log: [DATA_LAYOUT.wal],
  identity: [DATA_LAYOUT.identity],
  data: [DATA_LAYOUT.identity, DATA_LAYOUT.wal, DATA_LAYOUT.store],
};

export const DATA_DIRECTORY = path.dirname(DATA_LAYOUT.member);

const UNREADABLE = "{";

export type PartialLoss = keyof typeof LOST_PATHS;

/** A data directory under observation. If the identity file is lost, the machine gets a new instance. */
export class WatchedDirectory {
  files: VirtualFiles;
  /** True if data remains but the identity file is gone. No member may start here, so the directory counts as empty. */
  readonly lacksIdentity: boolean;
  /** True if the identity file is corrupt. Like any existing data, that prevents bootstrapping a new cluster. */
  isUnreadable = false;
  /** True if the directory belongs to a cluster or epoch that an operator error created, which is not checked. */
  isForeign = false;
  /** True if the directory's member is the only voter of a second cluster. See split-members.ts. */
  isSplit = false;
  /** The randomly generated ID with which this host may become an initial member. */
  provisionalId: MemberId | undefined;
  identity: StoredIdentity | undefined;
  /** Every identity seen so far. A power loss can drop an unsynced identity, or undo a directory's quarantine. */
  readonly #identities: StoredIdentity[] = [];

  constructor(files = new VirtualFiles(), { lacksIdentity = false } = {}) {
    this.files = files;
    this.lacksIdentity = lacksIdentity;
  }

  /**
   * Rereads the files, and returns the identity if it is new. Throws ServerConfigError if a file is corrupt.
   * `isForeign` decides whether an identity belongs to an unchecked cluster.
   */
  refresh(nowMs: number, isForeign: (found: MemberIdentity) => boolean): StoredIdentity | undefined {
    const { files } = this;
    this.isUnreadable = files.exists(DATA_LAYOUT.identity) && files.read(DATA_LAYOUT.identity) === UNREADABLE;
    if (this.lacksIdentity || this.isUnreadable) return undefined;
    this.provisionalId = readProvisionalId(DATA_LAYOUT, this.files);
    this.identity = undefined;
    const found = readIdentity(DATA_LAYOUT.identity, this.files);
    this.isForeign = found !== undefined && isForeign(found);
    if (found === undefined || this.isForeign) return undefined;
    const { clusterId, memberId, firstMembers, removed: isRemoved, epoch, unfit } = found;
    this.identity = this.#identities.find((known) => known.clusterId === clusterId && known.memberId === memberId);
    if (this.identity !== undefined) {
      this.identity.isRemoved = isRemoved;
      this.identity.hasForked = found.forked === true;
      this.identity.needsNewEpoch &&= epoch === this.identity.epoch;
      this.identity.epoch = epoch;
      this.identity.marks = found;
      // A power loss may undo the `unfit` flag.
      if (unfit !== undefined) this.identity.replacementReason = "unfit";
      else if (this.identity.replacementReason === "unfit")
        this.identity.replacementReason = this.identity.rollbackTerm === undefined ? undefined : "rolled back";
      return undefined;
    }
    this.identity = {
      clusterId,
      memberId,
      firstMembers,
      isRemoved,
      epoch,
      marks: found,
      injectedFaults: new Set(),
      replacementReason: undefined,
      rollbackTerm: undefined,
      needsNewEpoch: false,
      sinceMs: nowMs,
      disk: undefined,
      completedSteps: new Set(),
    };
    this.#identities.push(this.identity);
    this.isSplit = false;
    return this.identity;
  }

  recordFault(fault: InjectedFault): void {
    this.identity?.injectedFaults.add(fault);
  }

  markForReplacement(reason: DataLoss): void {
    this.recordFault(reason);
    if (this.identity !== undefined) this.identity.replacementReason = reason;
  }

  /** Replaces the files by an older snapshot with the same identity. */
  rollBack(files: VirtualFiles, { knownInTerm }: { readonly knownInTerm: number }): void {
    this.files = files;
    this.markForReplacement("rolled back");
    if (this.identity === undefined) return;
    this.identity.rollbackTerm = knownInTerm;
    this.identity.detectedRollback = undefined;
  }

  /** Resets the repair budget, as an operator would. */
  resetRepairBudget(): void {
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

  /** Deletes part of a member's data, and returns the resulting directory. */
  without(loss: PartialLoss): WatchedDirectory {
    for (const lost of LOST_PATHS[loss]) this.files.remove(lost);
    this.files.sync(DATA_LAYOUT.member);
    if (loss !== "log") return new WatchedDirectory(this.files, { lacksIdentity: loss === "identity" });
    this.markForReplacement("damaged");
    return this;
  }
}
