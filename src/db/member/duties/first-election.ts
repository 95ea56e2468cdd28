// Speeds up the first election. A sole voter, or a member of a new cluster, has no existing leader to wait for.
import type { Replica } from "../../replica/index.ts";
import type { ReplicaLoop } from "../replica-loop.ts";

interface FirstElectionOptions {
  /** The minimum election timeout. Actual timeouts are random, between one and two times this value. */
  readonly electionTicks: number;
  /** This member starts for the first time, in a cluster that is new according to its settings. */
  readonly isFirstStart: boolean;
}

/**
 * Fast-forwards the election timer. A sole voter skips the whole timeout. A member of a new cluster skips only the
 * fixed part, because the random part keeps members that start together from splitting the vote.
 */
export function hastenFirstElection(
  replica: Replica,
  loop: ReplicaLoop,
  { electionTicks, isFirstStart }: FirstElectionOptions,
): void {
  const { membership, id } = replica.raftStatus();
  const { voters, votersOutgoing } = membership;
  const isOnlyVoter = voters.length === 1 && voters[0] === id && votersOutgoing.length === 0;
  if (!isOnlyVoter && !isFirstStart) return;
  const ticks = isOnlyVoter ? 2 * electionTicks : electionTicks - 1;
  for (let tick = 0; tick < ticks && replica.role === "follower"; tick++) loop.handle((now) => replica.tick(now));
}
