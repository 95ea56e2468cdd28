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

/**
 * Makes a candidate with an outdated log start an election first, and returns whether it won. Fails the step if a put
 * that a client has observed is lost.
 */
export function* campaignWithStaleLog(
  cluster: Cluster,
  candidate: CourseAddress,
  puts: readonly { readonly key: string }[],
): Script<boolean> {
  cluster.describe(`The others were then connected only to ${candidate}, so that only it could win an election.`);
  cluster.beginTest();
  const hasWon = yield* campaignFirst(cluster, candidate);
  cluster.describe(`${candidate} started an election, and ${hasWon ? "won" : "did not win"}. The network was healed.`);
  cluster.heal();
  const gets = yield* readAfterPut(cluster, puts);
  assume(!hasWon || areServedBy(candidate, gets), `${candidate} won, but was replaced before it had answered a get.`);
  return hasWon;
}
