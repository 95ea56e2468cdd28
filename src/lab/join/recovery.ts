// Checks the recovery phase after the faults. If a quorum survives, every host must become a voter. Otherwise, nothing
// may be committed.
import { nodeIdOf } from "../../db/replica/index.ts";
import { RuleBroken } from "../simulator/index.ts";
import type { ClusterHistory } from "./cluster-history.ts";
import type { JoinMachine } from "./machine.ts";
import type { JoinStage } from "./stage.ts";

/** The recovery timeout. Half of it covers the timeout of a join request that was lost just before the faults ended. */
const RECOVERY_MS_MAX = 60_000;
/** How long acknowledgements from a wiped member may still be in flight, and so complete a quorum. */
const IN_FLIGHT_MS = 2000;
/** How long to observe a cluster that cannot recover. Longer than the wait before a bootstrap, and than an election. */
const WATCHED_MS = 5000;

type ExpectedRecovery = "recovers" | "no quorum" | "uncertain quorum" | "two clusters" | "forgotten member";

/** Yields until the cluster has recovered, or has been watched long enough if it can't. Throws RuleBroken. */
export function* recovery(stage: JoinStage): Generator<void, void> {
  const ending = new Ending(stage);
  while (!ending.isReached()) yield;
}

class Ending {
  readonly #stage: JoinStage;
  readonly #healedMs: number;
  #state: { readonly prospect: ExpectedRecovery; readonly sinceMs: number; committed: number } | undefined;

  constructor(stage: JoinStage) {
    this.#stage = stage;
    this.#healedMs = stage.nowMs;
  }

  /** Returns whether the recovery phase is over. Must be polled frequently. Throws RuleBroken on a violation. */
  isReached(): boolean {
    const { judge, machines, counts, nowMs } = this.#stage;
    const living = judge.clusters.filter((cluster) => cluster.holdersAmong(machines).length > 0);
    for (const cluster of living) judge.requireVotersStarted(cluster);
    const prospect = this.#expectedRecoveryOf(living);
    const committed = judge.clusters.reduce((sum, { commitIndex }) => sum + commitIndex, 0);
    if (this.#state?.prospect !== prospect) this.#state = { prospect, sinceMs: nowMs, committed };
    const forMs = nowMs - this.#state.sinceMs;
    if (prospect === "recovers") {
      const obstacle = this.#obstacleIn(living[0]);
      if (obstacle !== undefined && nowMs - this.#healedMs > RECOVERY_MS_MAX)
        throw new RuleBroken("liveness", "every host becomes a voter", `long after the last fault, ${obstacle}`);
      if (obstacle !== undefined) return false;
      counts["runs that end with every host a voter"] = 1;
    } else {
      if (Math.min(forMs, nowMs - this.#calmSinceMs()) <= IN_FLIGHT_MS) this.#state.committed = committed;
      if (prospect === "no quorum" && committed > this.#state.committed)
        throw new RuleBroken(
          "ghost",
          "without a quorum nothing changes",
          "the cluster committed an entry after a majority of its disks was lost",
        );
      if (forMs < WATCHED_MS) return false;
      // For "two clusters", the exclusion was already recorded when the second cluster was bootstrapped.
      if (prospect === "forgotten member") judge.exclude("excluded: a member removed before all seeds have connected");
      else if (prospect !== "two clusters") judge.exclude("excluded: a majority of the voters wiped");
    }
    for (const cluster of living) cluster.requireWrites(machines);
    return true;
  }

  /** Returns when the last network fault ended. A black-holed connection can outlast the fault phase. */
  #calmSinceMs(): number {
    const { machines, network, peers, nowMs } = this.#stage;
    if (peers.staleLanes.length > 0) return nowMs;
    const names = machines.filter(({ member }) => member !== undefined).map(({ name }) => name);
    return Math.max(...names.flatMap((one) => names.map((other) => network.calmSinceMs(one, other))));
  }

  #expectedRecoveryOf([cluster, second]: readonly ClusterHistory[]): ExpectedRecovery {
    const { machines, plan } = this.#stage;
    if (!plan.isAuto) return "recovers"; // at most one disk of three is lost
    if (second !== undefined) return "two clusters";
    // Any remaining data prevents a new bootstrap, even that of a removed member.
    if (cluster === undefined)
      return machines.some(({ directory }) => directory.identity || directory.isUnreadable) ? "no quorum" : "recovers";
    const quorum = cluster.quorumOf(machines);
    if (quorum !== "lives") return quorum === "lost" ? "no quorum" : "uncertain quorum";
    const ids = cluster.holdersAmong(machines).flatMap(({ directory }) => directory.identity?.memberId ?? []);
    return ids.some((id) => cluster.forgotten.has(id)) ? "forgotten member" : "recovers";
  }

  /** Describes why the cluster has not recovered yet, or returns undefined if it has. */
  #obstacleIn(cluster: ClusterHistory | undefined): string | undefined {
    const { machines, writes } = this.#stage;
    if (cluster === undefined) return "there is no cluster";
    const lacking = machines.flatMap((machine) => recoveryBlockerOf(machine, cluster) ?? []);
    if (lacking.length > 0) return lacking.join("; ");
    const { voters, learners } = cluster.membership;
    if (voters.length + learners.length > machines.length) return "the cluster has more members than hosts";
    if (machines.some(({ member }) => member?.served.replica.alarms().some(({ type }) => type === "corrupt")))
      return "the CORRUPT alarm is still active";
    if (machines.some(({ directory }) => directory.identity?.doubt !== undefined)) return "a member needs replacement";
    return writes.lastAcknowledgedBeganMs < this.#healedMs ? "no new write is acknowledged" : undefined;
  }
}

function recoveryBlockerOf(
  { name, member }: JoinMachine,
  { membership, commitIndex }: ClusterHistory,
): string | undefined {
  if (member === undefined) return `${name} is not a member`;
  const { memberId, replica } = member.served;
  if (!membership.voters.includes(nodeIdOf(memberId))) return `${name} is not a voter`;
  if (!member.isReady || replica.appliedIndex < commitIndex) return `${name} hasn't caught up`;
  const isPublished = replica.members().some(({ id, clientUrls }) => id === memberId && clientUrls.length > 0);
  return isPublished ? undefined : `${name} is listed without its client URLs`;
}
