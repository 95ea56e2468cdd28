// Lets a re-elected leader send the entries of its earlier term to a follower, but no newer entry.
//
// A sent entry is not yet an accepted one. A leader that moves nextIndex back by one per rejection sends the last old
// entry first, and the first old entry only many round trips later. If the follower also lacks earlier entries, the leader
// then moves further back. So the follower counts as having the first old entry only when the leader has sent that
// entry, and has gone on to later entries or to heartbeats.
import type { CourseAddress } from "../../protocol.ts";
import type { Interceptor } from "../../runner/world/network.ts";
import { assume, type Script } from "../attempt.ts";
import type { Cluster } from "../cluster.ts";
import { isOk } from "../step-client.ts";
import type { StepClock } from "../step-clock.ts";
import { containsValue, LARGE_MESSAGE_BYTES } from "../traffic.ts";
import { countAppended, type TrackedPut } from "./entries.ts";
import { elect } from "./leaders.ts";
import { BATCH_MS, ROUND_TRIP_MS } from "./times.ts";

interface Situation {
  /** The former leader, whose log ends with the `stranded` puts. */
  readonly leader: CourseAddress;
  /** The follower that lacks those puts. */
  readonly follower: CourseAddress;
  /** A second voter. */
  readonly voter: CourseAddress;
  readonly stranded: readonly TrackedPut[];
}

/** What the leader did with its old entries. */
export interface Replication {
  /** The length of the largest message from the leader to the follower. */
  readonly largestLength: number;
  /** Whether the follower was sent the first old entry without the last one, and all later entries were dropped. */
  readonly isWithheld: boolean;
  /** Whether the follower is known to have accepted the first old entry. */
  readonly isAccepted: boolean;
  /** How long the leader took to get there. */
  readonly elapsedMs: number;
  /** Whether the leader has acknowledged the first stranded put. */
  readonly isAcknowledged: boolean;
}

/** Elects the leader, lets it replicate its old entries, and gives it time to acknowledge the first one. */
export function* replicateOldEntries(cluster: Cluster, situation: Situation): Script<Replication> {
  const { leader, follower, voter, stranded } = situation;
  const link = new WatchedLink(cluster, situation);
  const isAcknowledged = () => stranded[0] !== undefined && isOk(stranded[0].request);
  /** Every wait ends at an acknowledgement, before the delayed messages are delivered. */
  const waitFor = (condition: () => boolean, timeoutMs: number) =>
    cluster.until(
      () => {
        if (isAcknowledged() || condition()) return true;
        cluster.release(ROUND_TRIP_MS);
        return false;
      },
      { timeoutMs },
    );
  cluster.intercept((sent) => link.decide(sent));
  yield* elect(cluster, leader, [voter, follower]);
  cluster.beginTest();

  // Some leaders repair a log only when they have a new entry.
  if (!(yield* waitFor(() => link.hasSentAny, cluster.timeoutMs / 2))) cluster.client.put(leader);
  const hasBegun = yield* waitFor(() => link.hasSentAny, cluster.timeoutMs / 2);
  assume(hasBegun, `The tester could not find the old entries in any message from ${leader} to ${follower}.`);
  const stopwatch = cluster.clock.stopwatch();
  const isAccepted = (yield* waitFor(() => link.hasMovedOn, cluster.timeoutMs)) ?? false;
  const elapsedMs = stopwatch();
  if (isAccepted) yield* waitFor(() => false, BATCH_MS);
  const { largestLength, isWithheld } = link;
  return { largestLength, isWithheld, isAccepted, elapsedMs, isAcknowledged: isAcknowledged() };
}

/** Observes and controls the messages from the leader to the follower. */
class WatchedLink {
  largestLength = 0;
  /** Whether a message has contained an old entry. */
  hasSentAny = false;
  /** Whether the messages show that the follower has the first old entry. Encoded messages never do. */
  hasMovedOn = false;
  isWithheld = false;
  /** The length of the latest message with the first old entry, or 0 if there was none. */
  #firstBatchLength = 0;
  #largeSentAt = Number.NEGATIVE_INFINITY;
  readonly #clock: StepClock;
  readonly #situation: Situation;
  readonly #showsValues: boolean;
  readonly #hasCampaigned: () => boolean;
  readonly #values: readonly string[];
  /** The value of the last put that is known to be in the leader's log. */
  readonly #lastValue: string | undefined;

  constructor({ traffic, clock }: Cluster, situation: Situation) {
    const { leader, stranded } = situation;
    const campaigns = traffic.startCounting("campaigns");
    this.#clock = clock;
    this.#situation = situation;
    this.#showsValues = traffic.showsValues;
    this.#hasCampaigned = () => campaigns(leader) > 0;
    this.#values = stranded.map(({ request }) => request.value);
    this.#lastValue = this.#values[Math.max(0, countAppended(stranded) - 1)];
  }

  decide({ from, to, message }: Parameters<Interceptor>[0]): ReturnType<Interceptor> {
    const { leader, follower } = this.#situation;
    // Until it campaigns, the leader still sends appends of its earlier term, which the follower rejects.
    if (from !== leader || to !== follower || !this.#hasCampaigned()) return "pass";
    const text = JSON.stringify(message);
    this.largestLength = Math.max(this.largestLength, text.length);
    return this.#showsValues ? this.#decideByValues(text) : this.#decideBySize(text);
  }

  /**
   * If the first old entry is sent without the last one, every later append with the last one is dropped. The follower
   * then rejects all entries of the new term, even if the leader doesn't wait for replies. Otherwise the appends
   * after the first entry are only delayed, so that the step can intervene after a premature response.
   */
  #decideByValues(text: string): ReturnType<Interceptor> {
    const hasEntry = (value: string | undefined) => value !== undefined && containsValue(text, value);
    const [hasFirst, hasLast] = [hasEntry(this.#values[0]), hasEntry(this.#lastValue)];
    const hasSentFirst = this.#firstBatchLength > 0;
    if (hasFirst && !hasSentFirst) this.isWithheld = !hasLast;
    const hasAny = this.#values.some(hasEntry);
    // A batch of earlier entries is about as long as the batch that contained the first old entry.
    const isHeartbeat = !this.isWithheld && text.length < Math.min(LARGE_MESSAGE_BYTES, 0.75 * this.#firstBatchLength);
    if (hasFirst) this.#firstBatchLength = text.length;
    const isBeyondFirst = hasSentFirst && !hasFirst && (hasAny || isHeartbeat);
    this.hasSentAny ||= hasAny;
    this.hasMovedOn ||= isBeyondFirst;
    if (this.isWithheld) return hasLast ? "lose" : "pass";
    return isBeyondFirst ? "hold" : "pass";
  }

  /**
   * If the entries are encoded, only the size of a message shows that it contains some. From then on, each message
   * is delayed, and those that immediately follow a large one are dropped.
   */
  #decideBySize(text: string): ReturnType<Interceptor> {
    const { now } = this.#clock;
    if (now - this.#largeSentAt < ROUND_TRIP_MS / 2) return "lose";
    const isLarge = text.length >= LARGE_MESSAGE_BYTES;
    if (isLarge) this.#largeSentAt = now;
    this.hasSentAny ||= isLarge;
    return this.hasSentAny ? "hold" : "pass";
  }
}
