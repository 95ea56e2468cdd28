// The global history of one cluster id: its committed log under Raft's invariants, and its acknowledged writes.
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

/** "uncertain": it depends on a change of members that isn't committed. */
export type QuorumState = "lives" | "lost" | "uncertain";

export class ClusterHistory {
  readonly id: bigint;
  readonly invariants: RaftInvariants;
  /** The keys of the acknowledged writes. Each put has a new one. */
  readonly acknowledged: string[] = [];
  /** The ids that were removed at cluster version 1, which doesn't remember them. */
  readonly forgotten = new Set<MemberId>();
  readonly #firstMembers: readonly MemberId[];

  /** `committed` receives each command when it is first committed. */
  constructor({ clusterId, firstMembers }: StoredIdentity, committed: (command: MemberCommand) => void) {
    const ignore = (): void => undefined;
    const { forgotten } = this;
    let version = 1;
    this.id = clusterId;
    this.#firstMembers = firstMembers.map(({ id }) => id);
    this.invariants = new RaftInvariants({
      nodes: [],
      membership: membershipOf(this.#firstMembers.map(nodeIdOf)),
      coverage: new CoverageCounter(),
      listener: {
        committed(entry) {
          const command = entry.type === "command" ? decodeProposal(entry.command) : undefined;
          if (command?.type === "cluster-version") version = command.version;
          if (command?.type === "member-remove" && version === 1) forgotten.add(command.id);
          if (command !== undefined) committed(command);
        },
        leaderChanged: ignore,
        started: ignore,
        observed: ignore,
        handedOut: ignore,
        persisted: ignore,
        compacted: ignore,
        sweepIsDue: ignore,
      },
    });
  }

  get commitIndex(): number {
    return this.invariants.truth.committed.length;
  }

  get membership(): Membership {
    return committedMembership(this.invariants.truth);
  }

  beganWith(id: MemberId): boolean {
    return this.#firstMembers.includes(id);
  }

  hasEverHad(id: MemberId): boolean {
    return this.invariants.truth.memberships.some(({ membership }) => members(membership).includes(nodeIdOf(id)));
  }

  /** The machines whose directory belongs to this cluster, and is neither marked as removed nor in doubt. */
  holdersAmong(machines: readonly JoinMachine[]): readonly JoinMachine[] {
    return machines.filter(
      ({ directory: { identity } }) =>
        identity?.clusterId === this.id && !identity.isRemoved && identity.doubt === undefined,
    );
  }

  /** Whether the disks of these machines are a quorum. A seed that hasn't begun yet counts by its drawn id. */
  quorumOf(machines: readonly JoinMachine[]): QuorumState {
    const disks = this.holdersAmong(machines).flatMap(({ directory }) => directory.identity?.memberId ?? []);
    const drawn = machines.flatMap(({ directory }) => directory.drawnId ?? []);
    const living = new Set([...disks, ...drawn].map(nodeIdOf));
    const verdicts = this.membershipsOn(machines).map((membership) => isQuorumOf(membership, living));
    if (disks.length === 0 || !verdicts.includes(true)) return "lost";
    return verdicts.includes(false) ? "uncertain" : "lives";
  }

  /** The committed membership, and those that are pending in the logs of these machines. */
  membershipsOn(machines: readonly JoinMachine[]): readonly Membership[] {
    const hash = committedHash(this.invariants.truth, this.commitIndex);
    const pending = this.holdersAmong(machines)
      .flatMap(({ directory }) => directory.identity?.disk ?? [])
      .flatMap(({ durable, running }) => [durable.log, ...(running ? [running.handed] : [])])
      .filter((log) => log.hashAt(this.commitIndex) === hash && log.lastChange > this.commitIndex)
      .map((log) => log.membershipAt(log.lastIndex));
    return [this.membership, ...pending];
  }

  /** Every member that has applied the whole log holds every acknowledged write. Throws RuleBroken. */
  requireWrites(machines: readonly JoinMachine[]): void {
    for (const { name, member } of this.holdersAmong(machines)) {
      const replica = member?.served.replica;
      if (replica === undefined || replica.appliedIndex < this.commitIndex) continue;
      const lost = this.acknowledged.find((key) => {
        const found = replica.watchable.store.range({ key: encodeText(key) });
        return !("kvs" in found) || found.kvs.length === 0;
      });
      if (lost !== undefined)
        throw new RuleBroken("ghost", "no acknowledged write is lost", `${name} has the whole log, but not ${lost}`);
    }
  }
}
