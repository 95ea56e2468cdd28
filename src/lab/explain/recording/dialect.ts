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
import { courseNameOf, type TracedOperation } from "./operations.ts";
import { isAppend, isVoteRequest, type RecordedPeerMessage } from "./peer-messages.ts";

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

/** Sets the meaning of each message. */
export function* learnDialect(
  peers: readonly RecordedPeerMessage[],
  operations: readonly TracedOperation[],
): Steps<void> {
  const messages = peers.filter(({ kind }) => kind === "vote" || kind === "append" || kind === "other");
  const shapes: Shapes = {
    messages,
    unclassified: new Set(Map.groupBy(messages, shapeKey).values()),
    broadcasts: broadcastsIn(peers),
  };
  learnTerms(messages);
  classifyForwarding(shapes, operations);
  classifyVoteRequests(shapes);
  const votes = yield* classifyVotes(shapes);
  classifyAppends(shapes);
  const replies = yield* classifyAppendReplies(shapes);
  discardPreVotes(shapes);
  linkAnswers(messages, { votes, replies });
  const acknowledgements = operations.flatMap((each) => (courseNameOf(each) === "put" && each.ok ? [each.ok] : []));
  learnVerdicts(messages, "vote", firstAppendsAfterElections(messages));
  learnVerdicts(messages, "append", acknowledgements);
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
 * match.
 */
function learnTerms(peers: readonly RecordedPeerMessage[]): void {
  const [first] = peers;
  if (first === undefined || peers.some(({ term }) => term !== undefined)) return;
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
  if (name === undefined || others.length > 0) return;
  for (const message of peers) if (message.fields.has(name)) message.term = Number(message.fields.get(name));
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

/**
 * Learns which responses indicate success, if their field names don't show it. The last response that a candidate
 * receives before it becomes leader, or that a leader receives before it acknowledges a put, is usually a success. If
 * most of those look alike, such as "reply, r=1", then that form means success and "reply, r=0" means rejection.
 */
function learnVerdicts(
  peers: readonly RecordedPeerMessage[],
  kind: "vote" | "append",
  outcomes: readonly Pick<RecordedPeerMessage, "from" | "event">[],
): void {
  const answers = peers.filter((message) => message.kind === kind && message.isAnswer);
  if (answers.every(({ isYes }) => isYes !== undefined)) return;
  const flags = possibleVerdictFields(answers);
  const signatureOf = (answer: RecordedPeerMessage): string => [answer.label, ...(flags.get(answer) ?? [])].join();
  const decisive = outcomes
    .slice(0, OUTCOMES_MAX)
    .flatMap(({ from, event }) => answers.findLast(({ to, arrived }) => to === from && arrived < event) ?? []);
  const [success] =
    [...Map.groupBy(decisive, signatureOf).values()].find((same) => same.length > decisive.length / 2) ?? [];
  if (success === undefined || success.isYes === false) return;
  // After a split vote, the last response may be a rejection. With few elections, the run's first response must agree.
  if (kind === "vote" && decisive.length < ELECTIONS_MIN && signatureOf(answers[0] ?? success) !== signatureOf(success))
    return;
  const isComparable = (answer: RecordedPeerMessage): boolean =>
    answer.label === success.label && flags.get(answer)?.length === 1;
  // Logs are empty at first, so the first append succeeds. If its answer differs, the flag means something else.
  const isVerdict =
    isComparable(success) &&
    (kind === "vote" || signatureOf(answers.find(isComparable) ?? success) === signatureOf(success));
  for (const answer of answers) {
    if (signatureOf(answer) === signatureOf(success)) answer.isYes ??= true;
    else if (isVerdict && isComparable(answer)) answer.isYes ??= false;
  }
}

/** The first append that a replica sends after its vote requests shows that it has won. */
function firstAppendsAfterElections(peers: readonly RecordedPeerMessage[]): readonly RecordedPeerMessage[] {
  const candidates = new Set<string>();
  const appends: RecordedPeerMessage[] = [];
  for (const message of peers) {
    if (isVoteRequest(message)) candidates.add(message.from);
    if (isAppend(message) && candidates.has(message.from)) {
      candidates.delete(message.from);
      appends.push(message);
    }
  }
  return appends;
}

/** This many elections and puts are enough to learn from. */
const OUTCOMES_MAX = 200;
const ELECTIONS_MIN = 5;

/**
 * Finds the fields of each response that may indicate success: booleans, null, numbers that are only ever 0 or 1, and
 * the receiver's ID.
 */
function possibleVerdictFields(
  answers: readonly RecordedPeerMessage[],
): ReadonlyMap<RecordedPeerMessage, readonly string[]> {
  const counters = new Set(
    answers.flatMap(({ fields }) => [...fields.keys()].filter((name) => Math.abs(Number(fields.get(name))) > 1)),
  );
  const isTerm = (name: string): boolean => answers.every(({ fields, term }) => fields.get(name) === term);
  for (const name of answers[0]?.fields.keys() ?? []) if (isTerm(name)) counters.add(name);
  const flagsIn = ({ fields, to }: RecordedPeerMessage): readonly string[] =>
    [...fields].flatMap(([name, value]) => {
      if (typeof value === "string")
        return value === to && name !== "dst" && name !== "leader" ? [`${name}=receiver`] : [];
      return value !== null && counters.has(name) ? [] : [`${name}=${value}`];
    });
  return new Map(answers.map((answer) => [answer, flagsIn(answer)]));
}
