// Infers the "dialect" of a student's replica: which Raft RPC each message represents, judging by its behaviour.
//
// Names mislead: "vote" is the request in one replica and the reply in another. Raft's behaviour is the same in all of
// them. Messages with the same type and fields form a shape, and each shape is classified by what its messages do:
//   forwarding     travels between the leader and the follower that a client asked, and is not part of Raft
//   vote request   introduces a term that no message had before
//   vote           returns to a replica whose vote request is still open
//   append         comes from a replica that calls itself the leader, and goes to several or carries puts
//   append reply   returns to the sender of an append
//   success        is the reply after which a candidate becomes leader, or a leader acknowledges a put
// A shape that fits none of these keeps the meaning of its name.
import type { Steps } from "../../../base/index.ts";
import type { TracedOperation } from "./operations.ts";
import { isAppend, isVoteRequest, type RecordedPeerMessage } from "./peer-messages.ts";
import { guessVerdicts } from "./verdicts.ts";

type Shape = readonly RecordedPeerMessage[];

/** The maximum time between a request and a message that can count as its response. */
const ANSWER_MS = 2000;

/** The copies of a broadcast are sent within this time. */
const BROADCAST_MS = 20;

/** A shape has a behaviour if at least this fraction of its messages shows it. */
const THRESHOLDS = {
  broadcast: 0.5,
  fromLeader: 0.9,
  forwarded: 0.75,
  answeringVoteRequest: 0.9,
  directlyAfterVoteRequest: 0.25,
  answeringAppend: 0.8,
};

/** The state of the classification. Each step takes the shapes that it recognizes out of `unclassified`. */
interface Shapes {
  readonly messages: readonly RecordedPeerMessage[];
  readonly unclassified: Set<Shape>;
  readonly broadcasts: ReadonlySet<RecordedPeerMessage>;
}

type Pairings = ReadonlyMap<RecordedPeerMessage, Pairing>;

/**
 * Sets the meaning of each message, and returns a clause for each guess about a field. Without `guessesFields`, terms
 * and verdicts that would have to be guessed remain unknown.
 */
export function* learnDialect(
  peers: readonly RecordedPeerMessage[],
  operations: readonly TracedOperation[],
  { guessesFields }: { readonly guessesFields: boolean },
): Steps<readonly string[]> {
  const messages = peers.filter(({ kind }) => kind === "vote" || kind === "append" || kind === "other");
  const shapes: Shapes = {
    messages,
    unclassified: new Set(Map.groupBy(messages, shapeKey).values()),
    broadcasts: broadcastsIn(peers),
  };
  const termField = guessesFields ? learnTerms(messages) : undefined;
  classifyForwarding(shapes, operations);
  classifyVoteRequests(shapes);
  const votes = yield* classifyVotes(shapes);
  classifyAppends(shapes);
  const replies = yield* classifyAppendReplies(shapes);
  discardPreVotes(shapes);
  linkAnswers(messages, { votes, replies });
  const guesses = guessVerdicts(messages, operations);
  if (guessesFields) return termField === undefined ? guesses : [`the field “${termField}” is the term`, ...guesses];
  for (const message of messages) if (message.isGuess) message.isYes = undefined;
  return [];
}

function classifyForwarding(shapes: Shapes, operations: readonly TracedOperation[]): void {
  const forwarded = forwardedIn(shapes.messages, operations);
  const isForwarding = (shape: Shape) => fraction(shape, (message) => forwarded.has(message)) >= THRESHOLDS.forwarded;
  classify(shapes, isForwarding, { kind: "other", isAnswer: false });
}

function classifyVoteRequests(shapes: Shapes): void {
  const opening = termOpeningShape(shapes.messages);
  if (opening === undefined) return;
  const opensTerms = (shape: Shape) => shape.some((message) => shapeKey(message) === opening) && !hasPuts(shape);
  classify(shapes, opensTerms, { kind: "vote", isAnswer: false });
  // A message that is only named like a vote request must not be paired with answers.
  for (const message of [...shapes.unclassified].flat()) {
    if (isVoteRequest(message)) message.kind = "other";
  }
}

function* classifyVotes(shapes: Shapes): Steps<Pairings> {
  const votes = yield* pairWithRequests(shapes.messages, { isRequest: isVoteRequest, answersOnce: true });
  const isVote = (shape: Shape) =>
    !hasPuts(shape) &&
    fraction(shape, (message) => votes.has(message)) >= THRESHOLDS.answeringVoteRequest &&
    fraction(shape, (message) => votes.get(message)?.isLast === true) >= THRESHOLDS.directlyAfterVoteRequest &&
    !(isFromLeader(shape) && isBroadcast(shapes, shape));
  classify(shapes, isVote, { kind: "vote", isAnswer: true });
  return votes;
}

/** If one shape of a message type is an append, so are the leader's other requests of that type. */
function classifyAppends(shapes: Shapes): void {
  const isLeaderRequest = (shape: Shape) => isFromLeader(shape) && hasNoVerdict(shape);
  const isHeartbeat = (shape: Shape) => isBroadcast(shapes, shape) && !/vote/i.test(shape[0]?.label ?? "");
  const evident = [...shapes.unclassified]
    .filter(isLeaderRequest)
    .filter((shape) => hasPuts(shape) || isHeartbeat(shape));
  const appendTypes = new Set(evident.map(([first]) => first?.label));
  const hasAppendType = (shape: Shape) => isLeaderRequest(shape) && appendTypes.has(shape[0]?.label);
  classify(shapes, hasAppendType, { kind: "append", isAnswer: false });
}

function* classifyAppendReplies(shapes: Shapes): Steps<Pairings> {
  const replies = yield* pairWithRequests(shapes.messages, { isRequest: isAppend, answersOnce: false });
  const isReply = (shape: Shape) =>
    shape[0]?.kind !== "vote" &&
    !hasPuts(shape) &&
    fraction(shape, (message) => replies.has(message)) >= THRESHOLDS.answeringAppend &&
    !isBroadcast(shapes, shape);
  classify(shapes, isReply, { kind: "append", isAnswer: true });
  return replies;
}

/** If a second round of requests remains, the first one was a pre-vote, which binds no voter. */
function discardPreVotes(shapes: Shapes): void {
  const isSecondRound = (shape: Shape) =>
    isBroadcast(shapes, shape) &&
    hasNoVerdict(shape) &&
    shape.every(({ kind, term }) => kind === "other" && term !== undefined);
  if (![...shapes.unclassified].some(isSecondRound)) return;
  for (const message of shapes.messages) {
    if (message.kind === "vote") message.kind = "other";
  }
}

function linkAnswers(
  messages: readonly RecordedPeerMessage[],
  { votes, replies }: { readonly votes: Pairings; readonly replies: Pairings },
): void {
  for (const message of messages) {
    const pairings = message.kind === "vote" ? votes : replies;
    const request = pairings.get(message)?.request;
    if (message.isAnswer && request !== undefined) message.request = request;
  }
}

/** Assigns a meaning to all unclassified shapes that fit. */
function classify(
  { unclassified }: Shapes,
  fits: (shape: Shape) => boolean,
  { kind, isAnswer }: Pick<RecordedPeerMessage, "kind" | "isAnswer">,
): void {
  for (const shape of [...unclassified].filter(fits)) {
    unclassified.delete(shape);
    for (const message of shape) {
      message.kind = kind;
      message.isAnswer = isAnswer;
      if (!isAnswer) message.isYes = undefined;
    }
  }
}

function isBroadcast({ broadcasts }: Shapes, shape: Shape): boolean {
  return fraction(shape, (message) => broadcasts.has(message)) >= THRESHOLDS.broadcast;
}

function isFromLeader(shape: Shape): boolean {
  return fraction(shape, ({ from, fields }) => fields.get("leader") === from) > THRESHOLDS.fromLeader;
}

function hasNoVerdict(shape: Shape): boolean {
  return shape.every(({ isYes }) => isYes === undefined);
}

function hasPuts(shape: Shape): boolean {
  return shape.some(({ puts }) => puts.length > 0);
}

/** A flag may be all that distinguishes a pre-vote from a vote request, so true flags are part of the shape. */
function shapeKey({ label, fields, isAnswer }: RecordedPeerMessage): string {
  return [label, ...[...fields].map(([name, value]) => (value === true && !isAnswer ? `${name}!` : name))].join();
}

function fraction(shape: Shape, passes: (message: RecordedPeerMessage) => boolean): number {
  return shape.filter(passes).length / shape.length;
}

/**
 * Infers which field holds the term, if no field name reveals it. The field must start at 1 or 2, and only the run's
 * first message type may introduce new values, which the other types repeat. Nothing is inferred if several fields
 * match. Returns the name of the field.
 */
function learnTerms(peers: readonly RecordedPeerMessage[]): string | undefined {
  const [first] = peers;
  if (first === undefined || peers.some(({ term }) => term !== undefined)) return undefined;
  const hasOneType = peers.every(({ label }) => label === first.label);
  const names = [...first.fields].flatMap(([name, value]) => (value === 1 || value === 2 ? [name] : []));
  const [name, ...others] = names.filter((each) => {
    const values = (isFirstType: boolean) =>
      peers.flatMap(({ label, fields }) => ((label === first.label) === isFirstType ? (fields.get(each) ?? []) : []));
    const [raised, repeated] = [new Set(values(true)), values(false)];
    return (
      (hasOneType ? raised.size > 1 : repeated.length > 0) &&
      repeated.every((value) => value === 0 || raised.has(value))
    );
  });
  if (name === undefined || others.length > 0) return undefined;
  for (const message of peers) if (message.fields.has(name)) message.term = Number(message.fields.get(name));
  return name;
}

/**
 * The messages that hand a client's request from a follower to its leader, or the answer back. They show its MID or its
 * value.
 */
function forwardedIn(
  peers: readonly RecordedPeerMessage[],
  operations: readonly TracedOperation[],
): ReadonlySet<RecordedPeerMessage> {
  const contactedReplicas = new Map<unknown, string>();
  for (const { invoked, attempts } of operations) {
    for (const { mid, to } of attempts) contactedReplicas.set(mid, to).set(invoked.value, to);
  }
  return new Set(
    peers.filter(({ from, to, fields }) => {
      const leader = fields.get("leader");
      const follower = leader === from ? to : from;
      return (
        (leader === from || leader === to) &&
        [...fields.values()].some((value) => contactedReplicas.get(value) === follower)
      );
    }),
  );
}

/** The shape that introduces the most terms. */
function termOpeningShape(peers: readonly RecordedPeerMessage[]): string | undefined {
  const openers: RecordedPeerMessage[] = [];
  for (const message of peers) if ((message.term ?? -1) > (openers.at(-1)?.term ?? 0)) openers.push(message);
  const byShape = [...Map.groupBy(openers, shapeKey)].filter(([, [first]]) => first !== undefined && !isAppend(first));
  return byShape.toSorted(([, one], [, other]) => other.length - one.length)[0]?.[0];
}

/**
 * The messages that are part of a broadcast: their sender sent the same type to another replica just before or after.
 */
function broadcastsIn(peers: readonly RecordedPeerMessage[]): ReadonlySet<RecordedPeerMessage> {
  const found = new Set<RecordedPeerMessage>();
  const latest = new Map<string, RecordedPeerMessage>();
  for (const message of peers) {
    const last = latest.get(message.from);
    latest.set(message.from, message);
    if (last?.label === message.label && last.to !== message.to && message.at - last.at < BROADCAST_MS) {
      found.add(last).add(message);
    }
  }
  return found;
}

/**
 * The request that a message responds to. `request` is undefined if several match. `isLast` is true if no other message
 * has arrived on the link since the request.
 */
type Pairing = Readonly<{ request: RecordedPeerMessage | undefined; isLast: boolean }>;

/** Pairs possible responses with their requests. With `answersOnce`, a request gets at most one response per type. */
function* pairWithRequests(
  peers: readonly RecordedPeerMessage[],
  { isRequest, answersOnce }: { isRequest: (message: RecordedPeerMessage) => boolean; answersOnce: boolean },
): Steps<Pairings> {
  const pairs = new Map<RecordedPeerMessage, Pairing>();
  for (const link of Map.groupBy(peers, ({ from, to }) => [from, to].sort().join()).values()) {
    const answered = new Set<string>();
    yield;
    for (const [index, message] of link.entries()) {
      if (isRequest(message)) continue;
      const received = link
        .slice(Math.max(0, index - PAIRING_WINDOW), index)
        .filter(
          ({ to, arrived, arrivedAt }) =>
            to === message.from && arrived < message.event && arrivedAt > message.at - ANSWER_MS,
        );
      const waiting = received.filter((one) => isRequest(one) && !answered.has(`${one.event}/${message.label}`));
      const sameTerm = waiting.filter(({ term }) => term !== undefined && term === message.term);
      const matches = sameTerm.length > 0 ? sameTerm : waiting;
      const request = answersOnce ? matches[0] : matches.at(-1);
      if (request === undefined) continue;
      if (answersOnce) answered.add(`${request.event}/${message.label}`);
      const isCertain = !answersOnce || matches.length === 1 || sameTerm.length > 0;
      pairs.set(message, { request: isCertain ? request : undefined, isLast: received.at(-1) === matches.at(-1) });
    }
  }
  return pairs;
}

/** The search for a request covers this many earlier messages of its link. */
const PAIRING_WINDOW = 16;
