// The dialect of a course run: the meaning of its messages, learned from their behaviour instead of their names.
//
// Names mislead: "vote" is the request in one replica and the answer in another. Raft's behaviour is the same in all of them.
// Messages with the same type and fields form a shape, and each shape is classified by what its messages do:
//   forwarding     travels between the leader and the follower that a client asked, and is no part of Raft
//   vote request   introduces a term that no message had before
//   vote           returns to a replica whose vote request is still open
//   append         comes from a replica that calls itself the leader, and goes to several or carries puts
//   its answer     returns to the sender of an append
//   a yes          is the answer after which a candidate leads, or a leader acknowledges a put
// A shape that fits none of these keeps the meaning of its name.
import type { Steps } from "../../../base/index.ts";
import type { TracedOperation } from "./operations.ts";
import { isAppend, isVoteRequest, type RecordedPeerMessage } from "./peer-messages.ts";

type Shape = readonly RecordedPeerMessage[];

/** A request is answered within this time, or not at all. */
const ANSWER_MS = 2000;

/** The copies of a broadcast are sent within this time. */
const BROADCAST_MS = 20;

/** Sets the meaning of each message. */
export function* learnDialect(
  peers: readonly RecordedPeerMessage[],
  operations: readonly TracedOperation[],
): Steps<void> {
  const open = peers.filter(({ kind }) => kind === "vote" || kind === "append" || kind === "other");
  const shapes = new Set<Shape>(Map.groupBy(open, shapeOf).values());
  const classify = (fits: (shape: Shape) => boolean, meaning: Pick<RecordedPeerMessage, "kind" | "isAnswer">): void => {
    for (const shape of [...shapes].filter(fits)) {
      for (const message of shape) Object.assign(message, meaning, !meaning.isAnswer && { isYes: undefined });
      shapes.delete(shape);
    }
  };
  learnTerms(open);
  const broadcasts = broadcastsIn(peers);
  const isBroadcast = (shape: Shape): boolean => share(shape, (message) => broadcasts.has(message)) >= 0.5;
  const isOfLeader = (shape: Shape): boolean => share(shape, ({ from, fields }) => fields.get("leader") === from) > 0.9;
  const isRequest = (shape: Shape): boolean => shape.every(({ isYes }) => isYes === undefined);
  const hasPuts = (shape: Shape): boolean => shape.some(({ puts }) => puts.length > 0);

  const forwarded = forwardedIn(open, operations);
  const forwards = (shape: Shape): boolean => share(shape, (message) => forwarded.has(message)) >= 0.75;
  classify(forwards, { kind: "other", isAnswer: false });
  const opening = openingShape(open);
  const asks = (shape: Shape): boolean => shape.some((message) => shapeOf(message) === opening) && !hasPuts(shape);
  classify(asks, { kind: "vote", isAnswer: false });
  // A message that is only named like a vote request must not be paired with answers.
  const named = [...shapes].flat().filter((message) => opening !== undefined && isVoteRequest(message));
  for (const message of named) message.kind = "other";
  const votes = yield* pair(open, { isRequest: isVoteRequest, answersOnce: true });
  const isVote = (shape: Shape): boolean =>
    !hasPuts(shape) &&
    share(shape, (message) => votes.has(message)) >= 0.9 &&
    share(shape, (message) => votes.get(message)?.isLast === true) >= 0.25 &&
    !(isOfLeader(shape) && isBroadcast(shape));
  classify(isVote, { kind: "vote", isAnswer: true });
  const leads = (shape: Shape): boolean =>
    isOfLeader(shape) &&
    isRequest(shape) &&
    (hasPuts(shape) || (isBroadcast(shape) && !/vote/i.test(shape[0]?.label ?? "")));
  const appendTypes = new Set([...shapes].filter(leads).map(([first]) => first?.label));
  classify((shape) => isOfLeader(shape) && isRequest(shape) && appendTypes.has(shape[0]?.label), {
    kind: "append",
    isAnswer: false,
  });
  const replies = yield* pair(open, { isRequest: isAppend, answersOnce: false });
  const isReply = (shape: Shape): boolean =>
    shape[0]?.kind !== "vote" && !hasPuts(shape) && share(shape, (message) => replies.has(message)) >= 0.8;
  classify((shape) => isReply(shape) && !isBroadcast(shape), { kind: "append", isAnswer: true });

  // A second round of requests follows: the first one was a pre-vote, which binds no voter.
  const isSecondRound = (shape: Shape): boolean =>
    isBroadcast(shape) && isRequest(shape) && shape.every(({ kind, term }) => kind === "other" && term !== undefined);
  if ([...shapes].some(isSecondRound)) {
    for (const message of open) if (message.kind === "vote") message.kind = "other";
  }
  for (const message of open) {
    const request = (message.kind === "vote" ? votes : replies).get(message)?.request;
    if (message.isAnswer && request !== undefined) message.request = request;
  }
  learnVerdicts(open, operations);
}

/** A flag may be all that distinguishes a pre-vote from a vote request, so true flags are part of the shape. */
function shapeOf({ label, fields, isAnswer }: RecordedPeerMessage): string {
  return [label, ...[...fields].map(([name, value]) => (value === true && !isAnswer ? `${name}!` : name))].join();
}

function share(shape: Shape, passes: (message: RecordedPeerMessage) => boolean): number {
  return shape.filter(passes).length / shape.length;
}

/**
 * Finds the term when no field is named like one. It is the only small number that the first message type raises, and that the other types
 * only repeat.
 */
function learnTerms(peers: readonly RecordedPeerMessage[]): void {
  const [first] = peers;
  if (first === undefined || peers.some(({ term }) => term !== undefined)) return;
  const isMonologue = peers.every(({ label }) => label === first.label);
  const names = [...first.fields].flatMap(([name, value]) => (value === 1 || value === 2 ? [name] : []));
  const [name, ...others] = names.filter((each) => {
    const values = (isFirstType: boolean) =>
      peers.flatMap(({ label, fields }) => ((label === first.label) === isFirstType ? (fields.get(each) ?? []) : []));
    const [raised, repeated] = [new Set(values(true)), values(false)];
    return (
      (isMonologue ? raised.size > 1 : repeated.length > 0) &&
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
  const askedReplicas = new Map<unknown, string>();
  for (const { invoked, attempts } of operations) {
    for (const { mid, to } of attempts) askedReplicas.set(mid, to).set(invoked.value, to);
  }
  return new Set(
    peers.filter(({ from, to, fields }) => {
      const leader = fields.get("leader");
      const follower = leader === from ? to : from;
      return (
        (leader === from || leader === to) &&
        [...fields.values()].some((value) => askedReplicas.get(value) === follower)
      );
    }),
  );
}

/** The shape that introduces the most terms. */
function openingShape(peers: readonly RecordedPeerMessage[]): string | undefined {
  const openers: RecordedPeerMessage[] = [];
  for (const message of peers) if ((message.term ?? -1) > (openers.at(-1)?.term ?? 0)) openers.push(message);
  const byShape = [...Map.groupBy(openers, shapeOf)].filter(([, [first]]) => first !== undefined && !isAppend(first));
  return byShape.toSorted(([, one], [, other]) => other.length - one.length)[0]?.[0];
}

/** The messages that are part of a broadcast: their sender sent the same type to another replica just before or after. */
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

/** `request` is undefined when several fit. `isLast`: no other message has arrived on that link since the request. */
type Pairing = Readonly<{ request: RecordedPeerMessage | undefined; isLast: boolean }>;

/** The messages that can answer a request, each with that request. `answersOnce`: a type answers a request at most once. */
function* pair(
  peers: readonly RecordedPeerMessage[],
  { isRequest, answersOnce }: { isRequest: (message: RecordedPeerMessage) => boolean; answersOnce: boolean },
): Steps<ReadonlyMap<RecordedPeerMessage, Pairing>> {
  const pairs = new Map<RecordedPeerMessage, Pairing>();
  for (const link of Map.groupBy(peers, ({ from, to }) => [from, to].sort().join()).values()) {
    const answered = new Set<string>();
    yield;
    for (const [place, message] of link.entries()) {
      if (isRequest(message)) continue;
      const heard = link
        .slice(Math.max(0, place - PAIRED_MAX), place)
        .filter(
          ({ to, arrived, arrivedAt }) =>
            to === message.from && arrived < message.event && arrivedAt > message.at - ANSWER_MS,
        );
      const waiting = heard.filter((one) => isRequest(one) && !answered.has(`${one.event}/${message.label}`));
      const ofTerm = waiting.filter(({ term }) => term !== undefined && term === message.term);
      const fitting = ofTerm.length > 0 ? ofTerm : waiting;
      const request = answersOnce ? fitting[0] : fitting.at(-1);
      if (request === undefined) continue;
      if (answersOnce) answered.add(`${request.event}/${message.label}`);
      const isCertain = !answersOnce || fitting.length === 1 || ofTerm.length > 0;
      pairs.set(message, { request: isCertain ? request : undefined, isLast: heard.at(-1) === fitting.at(-1) });
    }
  }
  return pairs;
}

/** The search for a request covers this many earlier messages of its link. */
const PAIRED_MAX = 16;

/**
 * Learns which answers mean yes, where their names don't show it. The last answer that a candidate receives before it leads, or a leader
 * before it acknowledges a put, is usually a yes. If most of those have one wording, such as "reply, r=1", that wording means yes, and
 * "reply, r=0" means no.
 */
function learnVerdicts(peers: readonly RecordedPeerMessage[], operations: readonly TracedOperation[]): void {
  const acknowledgements = operations.flatMap(({ invoked, ok }) => (invoked.name === "put" && ok ? [ok] : []));
  const lastAsked = new Map<string, RecordedPeerMessage>();
  const victories = peers.filter((message) => {
    if (isVoteRequest(message)) lastAsked.set(message.from, message);
    return isAppend(message) && lastAsked.delete(message.from);
  });
  for (const [kind, outcomes] of [["vote", victories] as const, ["append", acknowledgements] as const]) {
    const answers = peers.filter((message) => message.kind === kind && message.isAnswer);
    if (answers.every(({ isYes }) => isYes !== undefined)) continue;
    const flags = flagsOf(answers);
    const wordingOf = (answer: RecordedPeerMessage): string => [answer.label, ...(flags.get(answer) ?? [])].join();
    const decisive = outcomes
      .slice(0, OUTCOMES_MAX)
      .flatMap(({ from, event }) => answers.findLast(({ to, arrived }) => to === from && arrived < event) ?? []);
    const [yes] =
      [...Map.groupBy(decisive, wordingOf).values()].find((same) => same.length > decisive.length / 2) ?? [];
    if (yes === undefined || yes.isYes === false) continue;
    const isAlike = (answer: RecordedPeerMessage): boolean =>
      answer.label === yes.label && flags.get(answer)?.length === 1;
    // Logs are empty at first, so the first append succeeds. If its answer differs, the flag means something else.
    const isVerdict = isAlike(yes) && (kind === "vote" || wordingOf(answers.find(isAlike) ?? yes) === wordingOf(yes));
    for (const answer of answers) {
      if (wordingOf(answer) === wordingOf(yes)) answer.isYes ??= true;
      else if (isVerdict && isAlike(answer)) answer.isYes ??= false;
    }
  }
}

/** This many elections and puts are enough to learn from. */
const OUTCOMES_MAX = 200;

/** The fields of each answer that can be its verdict: booleans, null, numbers that are only ever 0 or 1, and the receiver's id. */
function flagsOf(answers: readonly RecordedPeerMessage[]): ReadonlyMap<RecordedPeerMessage, readonly string[]> {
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
