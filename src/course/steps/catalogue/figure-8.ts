// The step that tests the commit rule (§5.4.2). The replicas are named as in Figure 8 of the paper.
//
// A violation is visible only if an old entry reaches a majority before any entry from the leader's own term. Most
// leaders append a no-op entry immediately, so the old entries must span more than one AppendEntries request.
//
// The step does not know the replica's batch limit. It creates 120 stranded entries (entries that an isolated leader
// cannot commit), and watches how they are replicated later. If they fit into one request, the step starts over with
// more entries, before it has killed any replica. It never creates more than fit into one datagram, so a replica
// without a batch limit gets a note instead of failing to send an oversized message.
// An overloaded machine can also cause that note.
import { listText } from "../../../lab/explain/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import { AttemptEnded, assume, type Script } from "../attempt.ts";
import type { Cluster, Group } from "../cluster.ts";
import { countAppended, crash, strandPuts, type TrackedPut, track } from "../staging/entries.ts";
import { findLeader } from "../staging/leaders.ts";
import { type Replication, replicateOldEntries } from "../staging/old-entries.ts";
import { campaignWithStaleLog, resumeAndElect } from "../staging/repair.ts";
import { areServedBy, put, readAfterPut } from "../staging/requests.ts";
import { assignRoles, type Roles, settle, startServing } from "../staging/start.ts";
import { REACTION_MS, ROUND_TRIP_MS } from "../staging/times.ts";
import type { Step } from "../step.ts";
import { LARGE_VALUE_LENGTH } from "../traffic.ts";

/**
 * The number of stranded entries. A replica that passes `long-catch-up` sends fewer than the maximum in one append. The
 * second attempt uses only a few, for a leader that backtracks too slowly for more.
 */
const ENTRIES = { few: 16, first: 120, max: 720 };

/** A socket's default buffer holds this many requests, even if the replica reads none meanwhile. */
const BURST_PUTS = 120;

/** The factor by which each round adds entries. A factor below the minimum would not be visible in message sizes. */
const GROWTH = { min: 1.25, max: 3 };

/** A datagram's 65,507 bytes, less a margin for indexes that get longer. */
const APPEND_BYTES_MAX = 64_000;

/** From this attempt on, a situation that could not be staged causes a note instead of a retry. */
const ATTEMPTS_BEFORE_NOTE = 3;

/** The situation after (c) of the figure: S1 has sent its old entries to S3. */
interface PhaseCState extends Replication, Readonly<Record<"s1" | "s2" | "s3" | "s5", CourseAddress>> {
  readonly total: number;
  /** Whether more puts would extend S1's log. Some leaders stop appending while a batch is in flight. */
  readonly canGrow: boolean;
  /** Whether S1 is known to have had every stranded put in its log. */
  readonly isComplete: boolean;
}

export const figure8: Step = {
  name: "figure-8",
  summary: "an older term's entry isn't committed by counting",
  rule:
    "A leader commits an entry by counting replicas only if the entry is from its current term. Earlier entries " +
    "are then committed indirectly (§5.4.2, Figure 8).",
  symptoms: ["wrong", "stuck", "exited"],
  advice:
    "Advance the commit index only to an entry from the current term, and never change an entry's term. To commit " +
    "earlier entries, append a no-op entry after each election.",
  stricter: "This scenario requires three precisely timed leader changes, which no test config has.",
  lesson: "figure-8",
  *run(cluster) {
    const { key, ...first } = yield* startServing(cluster);
    // Maelstrom's nodes need neither a batch limit nor fast backtracking, so a longer log might only stall them.
    const entriesMax = this.protocol === "maelstrom" ? ENTRIES.first : ENTRIES.max;
    let roles: Roles = first;
    let earlier: PhaseCState | undefined;
    for (let total = cluster.attempt === 2 ? ENTRIES.few : ENTRIES.first; ;) {
      const state = yield* runPhasesAToC(cluster, roles, { total, key });
      const isSplit = wasSplit(cluster, state, earlier);
      const growth = Math.min(GROWTH.max, entriesMax / total, APPEND_BYTES_MAX / state.largestLength);
      const isSlow = state.elapsedMs > cluster.timeoutMs / 4;
      const isLastRound = isSplit || isSlow || total === ENTRIES.few || !state.canGrow || growth < GROWTH.min;
      if (isLastRound) return yield* runPhaseD(cluster, state, { key, isSplit });
      cluster.describe(
        "The old entries may all have fit into one AppendEntries request, so the step healed the network and " +
          "started over with more entries.",
      );
      cluster.stopIntercepting();
      cluster.heal();
      yield* readAfterPut(cluster, [{ key }]);
      yield* settle(cluster);
      roles = assignRoles(cluster, yield* findLeader(cluster));
      earlier = state;
      total = Math.floor(total * growth);
    }
  },
};

/** Stages (a) to (c) of the figure. The first stranded put has `key`. */
function* runPhasesAToC(
  cluster: Cluster,
  { leader: s1, followers: [s2, ...majority] }: Roles,
  { total, key }: { total: number; key: string },
): Script<PhaseCState> {
  const stranded = yield* strandInBursts(cluster, { leader: s1, follower: s2, total, key });

  const s5 = yield* electWithoutReplicating(cluster, majority);
  cluster.client.put(s5);
  cluster.describe(
    `The other three elected ${s5}. It received a put, but all its AppendEntries requests were dropped.`,
  );

  const s3 = cluster.random.pick(majority.filter((id) => id !== s5));
  const isComplete = countAppended(stranded) === stranded.length;
  const replication = yield* replicateOldEntries(cluster, { leader: s1, follower: s3, voter: s2, stranded });
  const rest = replication.isWithheld ? " The AppendEntries requests with the last of them were dropped." : "";
  cluster.describe(`${s1} was elected again, and sent its old entries to ${s3}.${rest}`);
  const canGrow = countAppended(stranded) === stranded.length || !cluster.traffic.showsValues;
  return { ...replication, s1, s2, s3, s5, total, isComplete, canGrow };
}

/**
 * Like `strandPuts`, but sends the puts in bursts so that the leader can keep up. Returns all puts of the first burst,
 * and the last put of each later burst.
 */
function* strandInBursts(
  cluster: Cluster,
  { leader, follower, total, key }: { leader: CourseAddress; follower: CourseAddress; total: number; key: string },
): Script<TrackedPut[]> {
  const { client, traffic } = cluster;
  const puts = yield* strandPuts(cluster, { leader, follower, total: Math.min(total, BURST_PUTS), key });
  // Keep the other replicas from electing a leader for now.
  cluster.connect([leader, follower]);
  for (let sent = BURST_PUTS; ; sent += BURST_PUTS) {
    if (!traffic.showsValues) yield* cluster.sleep(2 * ROUND_TRIP_MS);
    else yield* cluster.until(() => countAppended(puts) === puts.length, { timeoutMs: 2 * REACTION_MS });
    if (sent >= total) break;
    for (let at = sent + 1; at < Math.min(total, sent + BURST_PUTS); at++) client.put(leader);
    puts.push(track(cluster, client.put(leader)));
  }
  if (total > BURST_PUTS) cluster.describe(`The leader received ${total - BURST_PUTS} more puts.`);
  cluster.cutOff(leader, follower);
  return puts;
}

/** Stages (d) of the figure, which a correct leader may have turned into (e). */
function* runPhaseD(cluster: Cluster, state: PhaseCState, { key, isSplit }: { key: string; isSplit: boolean }): Script {
  const { s1, s2, s3, s5, total, isComplete, isWithheld, isAccepted, isAcknowledged } = state;
  const mayRetry = cluster.attempt < ATTEMPTS_BEFORE_NOTE;
  const lag = `${s3} may not have accepted the old entries.`;
  assume(isAccepted || !mayRetry || !cluster.traffic.showsValues, lag);
  // A leader that has not acknowledged the put may still have committed it, so keep that leader for a later check.
  if (isAcknowledged) crash(cluster, s1);
  else suspend(cluster, s1);
  cluster.kill(s2);
  cluster.describe(`Then ${s1} was ${isAcknowledged ? "killed" : "paused"}, and ${s2} was killed.`);
  // A new leader may delay a get for a long time if it cannot tell whether the old leader acknowledged the key's put.
  cluster.timeoutMs *= 2;
  const hasWon = yield* campaignWithStaleLog(cluster, s5, { puts: [{ key }], among: cluster.except(s1) });
  if (hasWon && !isAcknowledged) yield* readFromFormerLeader(cluster, s1);

  if (!isAccepted) cluster.notes.push(`The rule may be untested: ${lag}`);
  // If the old entries spanned several appends, a leader without the rule would have acknowledged the put earlier.
  if (!isAccepted || hasWon || (isSplit && isAcknowledged)) return;
  assume(total !== ENTRIES.few, `${s5} did not win, so a few old entries may not be enough to test the rule.`);
  assume(!(mayRetry && isWithheld), `${s5} did not win, although ${s3} had no entry from the newest term.`);
  // On a busy machine, a leader may step down in the middle of a long burst.
  const isCutShort = total > ENTRIES.first && !isComplete;
  assume(!(mayRetry && isCutShort), `The tester could not confirm that ${s1} appended all ${total} puts.`);
  cluster.notes.push(
    isWithheld
      ? `The rule may be untested: ${s5} did not win the last election, so it replaced no entries.`
      : "The rule may be untested: the old entries may have been followed immediately by a new entry. In that " +
          "case, the last candidate loses whether or not you implement the rule, as in Figure 8 (e).",
  );
}

/** Like `crash`, but only pauses the replica. */
function suspend(cluster: Cluster, replica: CourseAddress): void {
  cluster.cutOff(replica);
  cluster.stopIntercepting();
  cluster.pause([replica]);
}

/** A replica that has committed the overwritten entries fails to apply the entries that replace them. */
function* readFromFormerLeader(cluster: Cluster, s1: CourseAddress): Script {
  const among = cluster.except(s1);
  const replacement = yield* put(cluster, { among });
  cluster.describe(`${s1} was resumed, so that its old entries would be replaced too.`);
  yield* orNote(cluster, `The commit index of ${s1} is untested.`, function* () {
    yield* resumeAndElect(cluster, s1, yield* findLeader(cluster, among));
    cluster.describe(
      `${s1} was elected again, and received a put and a get. It can serve them correctly only if it never committed ` +
        "the replaced entries.",
    );
    const gets = yield* readAfterPut(cluster, [replacement]);
    assume(areServedBy(s1, gets), `${s1} was replaced before it had answered the get.`);
  });
}

/** Runs an additional check. If that check repeatedly cannot be staged, the step still passes, with a note. */
function* orNote(cluster: Cluster, note: string, check: () => Script): Script {
  try {
    yield* check();
  } catch (error) {
    if (!(error instanceof AttemptEnded) || error.outcome !== "not-staged" || cluster.attempt < ATTEMPTS_BEFORE_NOTE)
      throw error;
    cluster.notes.push(`${note} ${error.message}`);
  }
}

/** Whether the old entries are known to span several appends, so that the first had no entry from the new term. */
function wasSplit({ traffic }: Cluster, state: PhaseCState, earlier: PhaseCState | undefined): boolean {
  if (traffic.showsValues) return state.isWithheld;
  // The entries are encoded, so compare sizes: appends have reached the batch limit if they did not grow in proportion
  // to the number of entries. The single large value is excluded, because its size is constant.
  if (earlier === undefined) return false;
  const [before, now] = [earlier.largestLength, state.largestLength];
  return now < Math.max(1.1 * before, (state.total / earlier.total) * (before - 2 * LARGE_VALUE_LENGTH));
}

/** Lets `among` elect a leader, and drops every message that it sends as the leader, until `stopIntercepting`. */
function* electWithoutReplicating(cluster: Cluster, among: Group): Script<CourseAddress> {
  const { traffic } = cluster;
  cluster.intercept(({ from, message }) =>
    among.includes(from) && traffic.isFromLeader(from, message) ? "lose" : "pass",
  );
  const heartbeats = traffic.startCounting("heartbeats");
  const leader = yield* cluster.until(() => among.find((id) => heartbeats(id) > 0), { polling: among });
  assume(leader, `None of ${listText(among)} appeared to become the leader.`);
  return leader;
}
