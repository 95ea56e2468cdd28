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
const OBSERVATION_MS = 5000;

type ExpectedRecovery = "recovers" | "no quorum" | "uncertain quorum" | "two clusters";

/** Yields until the cluster has recovered, or has been watched long enough if it can't. Throws RuleBroken. */
export function* awaitRecovery(stage: JoinStage): Generator<void, void> {
  const check = new RecoveryCheck(stage);
  while (!check.isDone()) yield;
}

class RecoveryCheck {
  readonly #stage: JoinStage;
  readonly #healedMs: number;
  #state: { readonly expected: ExpectedRecovery; readonly sinceMs: number; committed: number } | undefined;

  constructor(stage: JoinStage) {
    this.#stage = stage;
    this.#healedMs = stage.nowMs;
  }

  /** Returns whether the recovery phase is over. Must be polled frequently. Throws RuleBroken on a violation. */
  isDone(): boolean {
    const { judge, machines, counts, nowMs } = this.#stage;
    const survivingClusters = judge.clusters.filter((cluster) => cluster.machinesWithData(machines).length > 0);
    for (const cluster of survivingClusters) judge.requireVotersStarted(cluster);
    const expected = this.#expectedRecoveryOf(survivingClusters);
    const committed = judge.clusters.reduce((sum, { commitIndex }) => sum + commitIndex, 0);
    if (this.#state?.expected !== expected) this.#state = { expected, sinceMs: nowMs, committed };
    const forMs = nowMs - this.#state.sinceMs;
    if (expected === "recovers") {
      const blocker = this.#findRecoveryBlocker(survivingClusters[0]);
      if (blocker !== undefined && nowMs - this.#healedMs > RECOVERY_MS_MAX)
        throw new RuleBroken("liveness", "every host becomes a voter", `long after the last fault, ${blocker}`);
      if (blocker !== undefined) return false;
      counts["runs that end with every host a voter"] = 1;
    } else {
      if (Math.min(forMs, nowMs - this.#faultFreeSinceMs()) <= IN_FLIGHT_MS) this.#state.committed = committed;
      if (expected === "no quorum" && committed > this.#state.committed)
        throw new RuleBroken(
          "ghost",
          "without a quorum nothing changes",
          "the cluster committed an entry after a majority of its disks was lost",
        );
      if (forMs < OBSERVATION_MS) return false;
      // For "two clusters", the exclusion was already recorded when the second cluster was bootstrapped.
      if (expected !== "two clusters") judge.exclude("excluded: a majority of the voters wiped");
    }
    for (const cluster of survivingClusters) cluster.requireWrites(machines);
    return true;
  }

  #faultFreeSinceMs(): number {
    const { machines, peers } = this.#stage;
    return peers.faultFreeSinceMs(machines.filter(({ member }) => member !== undefined).map(({ name }) => name));
  }

  #expectedRecoveryOf([cluster, second]: readonly ClusterHistory[]): ExpectedRecovery {
    const { machines, plan } = this.#stage;
    if (!plan.isAuto) return "recovers"; // only disks that the cluster can spare are lost
    if (second !== undefined) return "two clusters";
    // Any remaining data prevents a new bootstrap, even that of a removed member.
    if (cluster === undefined)
      return machines.some(({ directory }) => directory.identity || directory.isUnreadable) ? "no quorum" : "recovers";
    const quorum = cluster.quorumStateOf(machines);
    if (quorum === "lives") return "recovers";
    return quorum === "lost" ? "no quorum" : "uncertain quorum";
  }

  /** Describes why the cluster has not recovered yet, or returns undefined if it has. */
  #findRecoveryBlocker(cluster: ClusterHistory | undefined): string | undefined {
    const { machines, writes } = this.#stage;
    if (cluster === undefined) return "there is no cluster";
    const blockers = machines.flatMap((machine) => recoveryBlockerOf(machine, cluster) ?? []);
    if (blockers.length > 0) return blockers.join("; ");
    const { voters, learners } = cluster.membership;
    if (voters.length + learners.length > machines.length) return "the cluster has more members than hosts";
    if (machines.some(({ member }) => member?.replicated.replica.alarms().some(({ type }) => type === "corrupt")))
      return "the CORRUPT alarm is still active";
    if (machines.some(({ directory }) => directory.identity?.replacementReason !== undefined))
      return "a member needs replacement";
    return writes.lastAcknowledgedBeganMs < this.#healedMs ? "no new write is acknowledged" : undefined;
  }
}

function recoveryBlockerOf(
  { name, member }: JoinMachine,
  { membership, commitIndex }: ClusterHistory,
): string | undefined {
  if (member === undefined) return `${name} is not a member`;
  const { memberId, replica } = member.replicated;
  if (!membership.voters.includes(nodeIdOf(memberId))) return `${name} is not a voter`;
  if (!member.isReady || replica.appliedIndex < commitIndex) return `${name} hasn't caught up`;
  const isPublished = replica.members().some(({ id, clientUrls }) => id === memberId && clientUrls.length > 0);
  return isPublished ? undefined : `${name} is listed without its client URLs`;
}
