// The global history of one cluster: its acknowledged writes, and its committed log, which is checked against Raft's
// invariants.
import { encodeText, type MemberId } from "../../base/index.ts";
import { decodeProposal, type MemberCommand, nodeIdOf } from "../../db/replica/index.ts";
import { type Membership, members, membershipOf } from "../../raft/index.ts";
import {
  CoverageCounter,
  committedHash,
  committedMembership,
  isQuorumOf,
  RaftInvariants,
  RuleBroken,
} from "../simulator/index.ts";
import type { StoredIdentity } from "./directory.ts";
import type { JoinMachine } from "./machine.ts";

/** Whether a quorum survives. It is "uncertain" if that depends on an uncommitted membership change. */
export type QuorumState = "lives" | "lost" | "uncertain";

export class ClusterHistory {
  readonly id: bigint;
  readonly invariants: RaftInvariants;
  /** The keys of the acknowledged writes. Each put uses a new key. */
  readonly acknowledged: string[] = [];
  readonly #firstMembers: readonly MemberId[];
  /** An index at or after the last committed change to the member list. */
  #memberListIndex = 0;

  /** `committed` receives each command when it is first committed. */
  constructor({ clusterId, firstMembers }: StoredIdentity, committed: (command: MemberCommand) => void) {
    const ignore = (): void => undefined;
    this.id = clusterId;
    this.#firstMembers = firstMembers.map(({ id }) => id);
    this.invariants = new RaftInvariants({
      nodes: [],
      membership: membershipOf(this.#firstMembers.map(nodeIdOf)),
      coverage: new CoverageCounter(),
      listener: {
        committed: (entry) => {
          const command = entry.type === "command" ? decodeProposal(entry.command) : undefined;
          if (command?.type.startsWith("member-")) this.#memberListIndex = this.commitIndex + 1;
          if (command !== undefined) committed(command);
        },
        leaderChanged: ignore,
        started: ignore,
        onInput: ignore,
        onReady: ignore,
        persisted: ignore,
        compacted: ignore,
        runPeriodicChecks: ignore,
      },
    });
  }

  get commitIndex(): number {
    return this.invariants.truth.committed.length;
  }

  get membership(): Membership {
    return committedMembership(this.invariants.truth);
  }

  isInitialMember(id: MemberId): boolean {
    return this.#firstMembers.includes(id);
  }

  /** Whether the committed membership has this member. */
  isMember(id: MemberId): boolean {
    return members(this.membership).includes(nodeIdOf(id));
  }

  wasEverMember(id: MemberId): boolean {
    return this.invariants.truth.memberships.some(({ membership }) => members(membership).includes(nodeIdOf(id)));
  }

  /** Returns the machines that hold usable data of this cluster: neither removed nor in need of replacement. */
  machinesWithData(machines: readonly JoinMachine[]): readonly JoinMachine[] {
    return machines.filter(
      ({ directory: { identity } }) =>
        identity?.clusterId === this.id && !identity.isRemoved && identity.replacementReason === undefined,
    );
  }

  /**
   * Returns whether the disks of these machines form a quorum. An initial member that has not bootstrapped yet counts
   * under the ID that it has generated.
   */
  quorumStateOf(machines: readonly JoinMachine[]): QuorumState {
    const disks = this.machinesWithData(machines).flatMap(({ directory }) => directory.identity?.memberId ?? []);
    const provisionalIds = machines.flatMap(({ directory }) => directory.provisionalId ?? []);
    const survivors = new Set([...disks, ...provisionalIds].map(nodeIdOf));
    const verdicts = this.membershipsOn(machines).map((membership) => isQuorumOf(membership, survivors));
    if (disks.length === 0 || !verdicts.includes(true)) return "lost";
    return verdicts.includes(false) ? "uncertain" : "lives";
  }

  /** Whether each of these machines runs a ready member whose store has the current member list on disk. */
  isMemberListDurableOn(machines: readonly JoinMachine[]): boolean {
    return machines.every(
      ({ member }) => member?.isReady && member.replicated.watchable.store.durableAppliedIndex >= this.#memberListIndex,
    );
  }

  /** The committed membership, and those that are pending in the logs of these machines. */
  membershipsOn(machines: readonly JoinMachine[]): readonly Membership[] {
    const hash = committedHash(this.invariants.truth, this.commitIndex);
    const pending = this.machinesWithData(machines)
      .flatMap(({ directory }) => directory.identity?.disk ?? [])
      .flatMap(({ durable, running }) => [durable.log, ...(running ? [running.readyLog] : [])])
      .filter((log) => log.hashAt(this.commitIndex) === hash && log.lastMembershipIndex > this.commitIndex)
      .map((log) => log.membershipAt(log.lastIndex));
    return [this.membership, ...pending];
  }

  /** Checks that every member that has applied the whole log has every acknowledged write. Throws RuleBroken. */
  requireWrites(machines: readonly JoinMachine[]): void {
    for (const { name, member } of this.machinesWithData(machines)) {
      const replica = member?.replicated.replica;
      if (replica === undefined || replica.appliedIndex < this.commitIndex) continue;
      const lost = this.acknowledged.find((key) => {
        const found = replica.watchable.store.range({ key: encodeText(key) });
        return !("kvs" in found) || found.kvs.length === 0;
      });
      if (lost !== undefined)
        throw new RuleBroken("ghost", "no acknowledged write is lost", `${name} is caught up, but lacks key ${lost}`);
    }
  }
}
