// Helpers that make a lagging replica run for election, either after its log is repaired or without a repair.
import type { CourseAddress } from "../../protocol.ts";
import { assume, type Script } from "../attempt.ts";
import type { Cluster, Group } from "../cluster.ts";
import { campaignFirst, elect, findLeader } from "./leaders.ts";
import { areServedBy, put, readAfterPut } from "./requests.ts";
import { settle } from "./start.ts";

/** Repairs the log of `replica` by committing a put on `majority`. Then elects `replica`, killing any other leader. */
export function* repairAndElect(cluster: Cluster, replica: CourseAddress, majority: Group): Script {
  yield* put(cluster, { among: majority });
  yield* settle(cluster, majority);
  const leader = yield* findLeader(cluster, majority);
  if (leader === replica) return;
  cluster.kill(leader);
  yield* elect(cluster, replica);
}

/** Resumes a paused former leader, lets its successor repair its log, and elects it again. Four replicas must run. */
export function* resumeAndElect(cluster: Cluster, formerLeader: CourseAddress, successor: CourseAddress): Script {
  const repairQuorum = cluster.except(cluster.random.pick(cluster.except(formerLeader, successor)));
  cluster.connect(repairQuorum);
  cluster.resume([formerLeader]);
  yield* repairAndElect(cluster, formerLeader, repairQuorum);
  cluster.heal();
}

/**
 * Makes a candidate with an outdated log start an election first, and returns whether it won. Fails the step if a put
 * that a client has observed is lost. Only the replicas in `among` take part.
 */
export function* campaignWithStaleLog(
  cluster: Cluster,
  candidate: CourseAddress,
  { puts, among = cluster.running }: { puts: readonly { readonly key: string }[]; among?: Group },
): Script<boolean> {
  cluster.describe(`The others were then connected only to ${candidate}, so that only it could win an election.`);
  cluster.beginTest();
  const hasWon = yield* campaignFirst(
    cluster,
    candidate,
    among.filter((id) => id !== candidate),
  );
  cluster.heal();
  cluster.describe(`${candidate} started an election, and ${hasWon ? "won" : "did not win"}. The network was healed.`);
  const gets = yield* readAfterPut(cluster, puts, among);
  assume(!hasWon || areServedBy(candidate, gets), `${candidate} won, but was replaced before it had answered a get.`);
  return hasWon;
}
