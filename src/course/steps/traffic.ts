// Infers elections and replication from the messages between replicas, regardless of their format.
//
// The course specifies only `src`, `dst`, `leader` and `type`. That is enough to follow an election, because only
// candidates and leaders send a *round*: messages of one type to most of their peers at once. If the `leader` field is
// the sender, the round comes from a leader. Otherwise it comes from a candidate.
//
// Two cases also require the `type`. Some candidates set `leader` to themselves; their requests are recognized by an
// election-related type, or by the type of the run's first round. Some leaders set `leader` to FFFF in heartbeats;
// their heartbeat type is learned while the other replicas follow them.
import { BROADCAST, type CourseAddress, type Envelope, NO_LEADER, type PeerDatagram } from "../protocol.ts";

/** Counts the messages that one replica has sent to its peers, including lost messages. */
export interface Activity {
  messages: number;
  /** Rounds as a candidate. A pre-vote and the vote that follows it count as one. */
  campaigns: number;
  /** Rounds as a leader. */
  heartbeats: number;
  /** Whether it sent its last round as a leader. This can remain true after it is deposed, as followers send none. */
  lastActedAsLeader: boolean;
}

interface Sender extends Activity {
  campaignedAt: number;
  readonly messagesByType: Map<string, number>;
  /** The last send time for each peer in the current, incomplete round, keyed by the message's `leader` and `type`. */
  readonly partialRounds: Map<string, Map<CourseAddress, number>>;
}

/** A value whose path from one replica to the others is recorded. */
interface TrackedValue {
  readonly from: CourseAddress;
  readonly value: string;
  readonly sentTo: Set<CourseAddress>;
}

/** A random value of this length is detectable from the size of a message, even if the message is compressed. */
export const LARGE_VALUE_LENGTH = 4000;
export const LARGE_MESSAGE_BYTES = 3000;

/** A round reaches at least this many peers within this time. */
const ROUND_PEERS = 3;
const ROUND_MS = 100;

const ELECTION_TYPE = /vote|election|candida/i;

/** A decimal number with its fraction, or a JSON or URL escape, whose digits are not part of the next number. */
const NUMBER_OR_ESCAPE = /\\u[\da-f]{4}|%[2-5][\da-f]|\d+(?:\.\d+)?/gi;

/** Whether the text of a message has a put's value. Digits inside another number, such as a timestamp, don't count. */
export function containsValue(text: string, value: string): boolean {
  if (!text.includes(value)) return false;
  const isNumber = /^\d+$/.test(value);
  return !isNumber || (text.match(NUMBER_OR_ESCAPE) ?? []).some((token) => Number(token) === Number(value));
}

/** The observer of one attempt's messages. */
export class Traffic {
  /** Whether messages have been seen to carry a put's value as plain text. */
  showsValues = false;
  readonly #ids: readonly CourseAddress[];
  readonly #senders = new Map<CourseAddress, Sender>();
  readonly #reportedLeaders = new Map<CourseAddress, CourseAddress>();
  readonly #leaderTypes = new Set<string>();
  readonly #tracked: TrackedValue[] = [];
  #firstRound: { readonly type: string; readonly namesSender: boolean } | undefined;
  /** The replicas that have been the leader, most recently elected first. */
  #leaders: readonly CourseAddress[] = [];

  constructor(ids: readonly CourseAddress[]) {
    this.#ids = ids;
  }

  /** Records the `leader` field of any message, including a response to a client. */
  recordReportedLeader(from: CourseAddress, leader: CourseAddress): void {
    if (leader !== NO_LEADER) this.#reportedLeaders.set(from, leader);
  }

  /** Records a message to other replicas. */
  recordPeerMessage(
    from: CourseAddress,
    { message, bytes }: { message: PeerDatagram; bytes: number },
    now: number,
  ): void {
    const peers = this.#ids.filter((id) => id !== from && (message.dst === BROADCAST || message.dst === id));
    const sender = this.#sender(from);
    sender.messages += peers.length;
    sender.messagesByType.set(message.type, (sender.messagesByType.get(message.type) ?? 0) + peers.length);
    this.#findValues(from, { message, bytes, peers });
    if (this.#completesRound(from, { message, peers }, now)) this.#countRound(from, message, now);
  }

  /** A copy of a replica's counters. */
  activityOf(id: CourseAddress): Activity {
    const { messages, campaigns, heartbeats, lastActedAsLeader } = this.#sender(id);
    return { messages, campaigns, heartbeats, lastActedAsLeader };
  }

  /** Starts counting. The returned function gives the sum for some replicas from this moment on. */
  startCounting(counter: "messages" | "campaigns" | "heartbeats"): (...ids: readonly CourseAddress[]) => number {
    const before = new Map(this.#ids.map((id) => [id, this.#sender(id)[counter]]));
    return (...ids) => ids.reduce((sum, id) => sum + this.#sender(id)[counter] - (before.get(id) ?? 0), 0);
  }

  /** Returns the number of messages of each type that these replicas have sent to their peers so far. */
  messagesByType(ids: readonly CourseAddress[]): ReadonlyMap<string, number> {
    const totals = new Map<string, number>();
    for (const id of ids) {
      for (const [type, messages] of this.#sender(id).messagesByType)
        totals.set(type, (totals.get(type) ?? 0) + messages);
    }
    return totals;
  }

  /** Returns the leader that a replica most recently reported, since the last `clearReportedLeaders`. */
  leaderReportedBy(id: CourseAddress): CourseAddress | undefined {
    return this.#reportedLeaders.get(id);
  }

  clearReportedLeaders(): void {
    this.#reportedLeaders.clear();
  }

  /** Returns the replica in `among` that all of them report as the leader. */
  agreedLeader(among: readonly CourseAddress[]): CourseAddress | undefined {
    return among.find((leader) => among.every((id) => this.leaderReportedBy(id) === leader));
  }

  /** Returns the most recent leader in `among` that has not reported another leader since. */
  latestLeader(among: readonly CourseAddress[]): CourseAddress | undefined {
    return this.#leaders.find(
      (id) => among.includes(id) && this.#sender(id).lastActedAsLeader && (this.leaderReportedBy(id) ?? id) === id,
    );
  }

  /** Whether a step has looked for a put's value, but no message has ever shown one. */
  get hidesValues(): boolean {
    return this.#tracked.length > 0 && !this.showsValues;
  }

  /** Whether a message presents its sender as the leader. */
  isFromLeader(from: CourseAddress, { leader, type }: Envelope): boolean {
    const first = type === this.#firstRound?.type ? this.#firstRound : undefined;
    if (leader !== from) return leader === NO_LEADER && first === undefined && this.#leaderTypes.has(type);
    // The first round's type normally marks vote requests, but some replicas use one type for all messages. A deposed
    // leader may still name itself in its vote requests, even if the first candidate did not.
    const isVoteRequestType = first !== undefined && (first.namesSender || this.#leaderTypes.size > 0);
    return this.#leaderTypes.has(type) || !(isVoteRequestType || ELECTION_TYPE.test(type));
  }

  /** Returns a live set of the replicas to which `from` sends `value`, whether or not the message arrives. */
  track(from: CourseAddress, value: string): ReadonlySet<CourseAddress> {
    const sentTo = new Set<CourseAddress>();
    this.#tracked.push({ from, value, sentTo });
    return sentTo;
  }

  #findValues(
    from: CourseAddress,
    { message, bytes, peers }: { message: PeerDatagram; bytes: number; peers: readonly CourseAddress[] },
  ): void {
    const pending = this.#tracked.filter((one) => one.from === from && peers.some((id) => !one.sentTo.has(id)));
    if (pending.length === 0) return;
    const text = JSON.stringify(message);
    for (const { value, sentTo } of pending) {
      const isVisible = containsValue(text, value);
      this.showsValues ||= isVisible;
      const fitsSize = value.length >= LARGE_VALUE_LENGTH && bytes >= LARGE_MESSAGE_BYTES;
      if (isVisible || fitsSize) for (const id of peers) sentTo.add(id);
    }
  }

  #completesRound(
    from: CourseAddress,
    { message: { type, leader }, peers }: { message: Envelope; peers: readonly CourseAddress[] },
    now: number,
  ): boolean {
    const { partialRounds } = this.#sender(from);
    const kind = `${leader} ${type}`;
    const recent = new Map([...(partialRounds.get(kind) ?? [])].filter(([, at]) => now - at < ROUND_MS));
    for (const id of peers) recent.set(id, now);
    // Where all messages have one type, a follower's replies to three replicas would look like a round.
    const followsAnother = leader !== from && leader !== NO_LEADER;
    const peerCount = this.#ids.length - 1;
    const isComplete = recent.size >= (followsAnother ? peerCount : Math.min(ROUND_PEERS, peerCount));
    if (isComplete) partialRounds.delete(kind);
    else partialRounds.set(kind, recent);
    return isComplete;
  }

  #countRound(from: CourseAddress, message: Envelope, now: number): void {
    const sender = this.#sender(from);
    const { type, leader } = message;
    this.#firstRound ??= { type, namesSender: leader === from };
    const isAccepted = this.#ids.filter((id) => this.leaderReportedBy(id) !== from).length <= 1;
    if (isAccepted && !ELECTION_TYPE.test(type)) this.#leaderTypes.add(type);
    const leads = this.isFromLeader(from, message);
    if (leads) {
      sender.heartbeats++;
      if (!sender.lastActedAsLeader) this.#leaders = [from, ...this.#leaders.filter((id) => id !== from)];
    } else if (now - sender.campaignedAt >= ROUND_MS) {
      sender.campaigns++;
      sender.campaignedAt = now;
    }
    sender.lastActedAsLeader = leads;
  }

  #sender(id: CourseAddress): Sender {
    const sender = this.#senders.get(id) ?? newSender();
    this.#senders.set(id, sender);
    return sender;
  }
}

function newSender(): Sender {
  const campaignedAt = Number.NEGATIVE_INFINITY;
  return {
    messages: 0,
    campaigns: 0,
    heartbeats: 0,
    lastActedAsLeader: false,
    campaignedAt,
    messagesByType: new Map(),
    partialRounds: new Map(),
  };
}
