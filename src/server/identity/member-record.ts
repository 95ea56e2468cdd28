// The owner of a member's identity file. No other code writes it, and every change is one of these transitions:
//
//   transition           sets                                          clears
//   create               the ids, the origin, catchingUp, formerIds, beganWithoutLog
//   openedLog            logCreated, forced                            forcing
//   started              peerUrls                                      moveId, isCopy, unfit, isLearner
//   caughtUp                                                           catchingUp
//   foundCopy            isCopy
//   foundOriginal                                                      isCopy
//   moved                moveId
//   resumed              peerUrls; epoch, relocation, isRelocating     moveId, isCopy
//   beganForcing         forcing, epoch, forcedFrom; relocation,       isCopy, unfit, forked, isEstablished
//                        isRelocating
//   forcedDespiteLeader  isEstablished                                 forcedFrom
//   established          isEstablished
//   startedWithoutForce                                                forced
//   relocationRecorded                                                 isRelocating
//   foundUnfit           unfit
//   foundLearner         isLearner
//   foundFork            forked
//   removed              removed
//
// db/join/start-mode.ts decides how these flags affect startup.
import path from "node:path";
import { assert } from "../../base/index.ts";
import { type FileSystem, NODE_FILES } from "../../db/adapters/files/index.ts";
import { peerClusterId, type Relocation, type Resumption, type Unfitness } from "../../db/join/index.ts";
import { DirectoryChangedError } from "./directory-watch.ts";
import { writeDurably } from "./durable-file.ts";
import { forcedFromOf, identityText, type MemberIdentity, readIdentity } from "./identity-file.ts";

/**
 * The invariants, keyed by description. A file from an earlier release may already violate one, so a transition only
 * has to preserve those that currently hold.
 */
const INVARIANTS: Readonly<Record<string, (identity: MemberIdentity) => boolean>> = {
  "a member that is relocating knows the new URLs": ({ isRelocating, relocation }) =>
    !isRelocating || relocation !== undefined,
  "a relocation requires an epoch": ({ relocation, epoch }) => relocation === undefined || epoch !== undefined,
  "--force-new-cluster requires an epoch": ({ forcing, epoch }) => !forcing || epoch !== undefined,
  "only a member with a log can be marked as moved, diverged or needing replacement": ({
    logCreated,
    moveId,
    unfit,
    forked,
  }) => logCreated || (moveId ?? unfit ?? forked) === undefined,
};

const FORCED_FROM_MAX = 16;

const NO_VOTING_BLOCKERS = { isCopy: undefined, unfit: undefined, forked: undefined };

/** A status flag that prevents the member from voting. Only the operator can override it, with command-line flags. */
export type VotingBlocker = "copy" | "forked" | Unfitness;

/**
 * A member's identity file. Each transition is durable when it returns. A transition throws a system error if the file
 * can't be written, and DirectoryChangedError if the file now belongs to another member.
 */
export class MemberRecord {
  readonly #file: string;
  readonly #files: FileSystem;
  #identity: MemberIdentity;

  private constructor(file: string, identity: MemberIdentity, files: FileSystem) {
    this.#file = file;
    this.#files = files;
    this.#identity = identity;
  }

  /** Undefined if there is no such file. Throws what `readIdentity` throws. */
  static open(file: string, files: FileSystem = NODE_FILES): MemberRecord | undefined {
    const identity = readIdentity(file, files);
    return identity && new MemberRecord(file, identity, files);
  }

  /**
   * Creates the identity file, which assigns the directory to the member. Throws DirectoryChangedError if it exists.
   */
  static create(file: string, identity: MemberIdentity, files: FileSystem = NODE_FILES): MemberRecord {
    assert(!identity.removed, "a new member must not be marked as removed");
    for (const [invariant, holds] of Object.entries(INVARIANTS)) assert(holds(identity), invariant);
    writeDurably(file, identityText(identity), files, () => {
      if (files.exists(file)) throw new DirectoryChangedError(path.dirname(file));
    });
    return new MemberRecord(file, identity, files);
  }

  get identity(): MemberIdentity {
    return this.#identity;
  }

  /**
   * Records that the WAL exists, and that any pending --force-new-cluster is complete. `forced` is that flag's value.
   */
  openedLog({ forced }: { readonly forced: boolean }): void {
    const { logCreated, forced: wasForced = false, forcing } = this.#identity;
    if (!logCreated || wasForced !== forced || forcing) this.#write({ logCreated: true, forced, forcing: undefined });
  }

  /** Records that the member is starting with these settings. Clears and returns the flags that prevented voting. */
  started({ peerUrls }: { readonly peerUrls: readonly string[] }): readonly VotingBlocker[] {
    assert(!this.#identity.forked, "a diverged member can start only in a new epoch");
    const blockers = votingBlockersOf(this.#identity);
    const last = this.#identity;
    const isUnchanged = last.peerUrls?.join() === peerUrls.join();
    if (isUnchanged && (last.moveId ?? last.isLearner) === undefined && blockers.length === 0) return [];
    this.#write({
      peerUrls,
      moveId: undefined,
      isLearner: undefined,
      ...NO_VOTING_BLOCKERS,
    });
    return blockers;
  }

  /** The member has caught up with its cluster for the first time. */
  caughtUp(): void {
    this.#write({ catchingUp: undefined });
  }

  /** Records that another process has responded with this member's ID. */
  foundCopy(): void {
    if (!this.#identity.isCopy) this.#write({ isCopy: true });
  }

  /** Records that the advertised peer URLs reach this process, so it is not a duplicate. */
  foundOriginal(): void {
    if (this.#identity.isCopy) this.#write({ isCopy: undefined });
  }

  /** Records that the directory was started with different peer URLs. See Mover.moveId. */
  moved(moveId: bigint): void {
    assert((this.#identity.moveId ?? moveId) === moveId, "a directory's move ID must not change");
    this.#write({ moveId });
  }

  /** Records that the moved member keeps its ID at the new `peerUrls`. */
  resumed({ epoch, relocation }: Resumption, peerUrls: readonly string[]): void {
    assert(this.#identity.moveId !== undefined, "only a member that has moved can resume at new peer URLs");
    const newEpoch = relocation && { epoch, relocation, isRelocating: true as const };
    this.#write({ ...newEpoch, peerUrls, moveId: undefined, isCopy: undefined });
  }

  /**
   * Records the start of --force-new-cluster. Any later startup completes the operation, so the modified log is never
   * used with peers of the old epoch. Clears and returns the flags that prevented voting, because the new cluster has
   * no other member that could replace this one.
   */
  beganForcing(epoch: bigint, relocation: Relocation | undefined): readonly VotingBlocker[] {
    assert(!this.#identity.forcing, "--force-new-cluster must choose its epoch only once");
    const blockers = votingBlockersOf(this.#identity);
    const forcedFrom = [...forcedFromOf(this.#identity), peerClusterId(this.#identity)].slice(-FORCED_FROM_MAX);
    const newEpoch = { epoch, forcedFrom, relocation, isRelocating: relocation && (true as const) };
    this.#write({ ...newEpoch, forcing: true, isEstablished: undefined, ...NO_VOTING_BLOCKERS });
    return blockers;
  }

  /** Records that the forced cluster is meant to run beside the old one: it neither yields to it, nor replaces it. */
  forcedDespiteLeader(): void {
    this.#write({ isEstablished: true, forcedFrom: [] });
  }

  /** Records that the restored or forced cluster has replaced the one that it stems from. */
  established(): void {
    this.#write({ isEstablished: true });
  }

  /** Records a startup without --force-new-cluster that did not open the log, so that the flag can apply again. */
  startedWithoutForce(): void {
    if (this.#identity.forced) this.#write({ forced: false });
  }

  /** Records that the store durably contains the new peer URLs. */
  relocationRecorded(): void {
    this.#write({ isRelocating: undefined });
  }

  /** The leader has found that the member must be replaced. */
  foundUnfit(unfit: Unfitness): void {
    this.#write({ unfit });
  }

  /** A member that waits for its replacement is listed as a learner. */
  foundLearner(): void {
    if (!this.#identity.isLearner) this.#write({ isLearner: true });
  }

  /** Records that the committed log has diverged from a leader's log. */
  foundFork(): void {
    this.#write({ forked: true });
  }

  /** Records that the member was removed from the cluster. This is permanent. */
  removed(): void {
    this.#write({ removed: true });
  }

  #write(change: Partial<Omit<MemberIdentity, "clusterId" | "memberId" | "firstMembers" | "foundMembers">>): void {
    const next = { ...this.#identity, ...change };
    for (const [invariant, holds] of Object.entries(INVARIANTS))
      assert(holds(next) || !holds(this.#identity), invariant);
    // kubeadm deletes the directory of a running member as soon as that is removed.
    if (this.#files.exists(this.#file))
      writeDurably(this.#file, identityText(next), this.#files, () => this.#requireOwnFile());
    this.#identity = next;
  }

  #requireOwnFile(): void {
    const { clusterId, memberId } = readIdentity(this.#file, this.#files) ?? {};
    if (clusterId !== this.#identity.clusterId || memberId !== this.#identity.memberId)
      throw new DirectoryChangedError(path.dirname(this.#file));
  }
}

function votingBlockersOf({ isCopy, unfit, forked }: MemberIdentity): readonly VotingBlocker[] {
  return [isCopy && ("copy" as const), forked && ("forked" as const), unfit].filter((blocker) => blocker !== undefined);
}
