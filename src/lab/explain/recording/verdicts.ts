// Guesses which responses of a student's replica mean success, if their field names don't show it.
import { courseNameOf, type TracedOperation } from "./operations.ts";
import { formOf, isAppend, isVoteRequest, type RecordedPeerMessage } from "./peer-messages.ts";

/** This many elections and puts are enough to learn from. */
const OUTCOMES_MAX = 200;
const ELECTIONS_MIN = 5;

/** The responses to one kind of request. */
interface Responses {
  readonly kind: "vote" | "append";
  readonly all: readonly RecordedPeerMessage[];
  /** Those that a correct replica could have sent as a success. */
  readonly plausible: readonly RecordedPeerMessage[];
  /** The events that follow a success: victories, or acknowledgements of puts. */
  readonly outcomes: readonly Pick<RecordedPeerMessage, "from" | "event">[];
  readonly flags: ReadonlyMap<RecordedPeerMessage, readonly string[]>;
}

/** Sets `isYes` and `isGuess` on classified messages. Returns a clause that describes each guess. */
export function guessVerdicts(
  peers: readonly RecordedPeerMessage[],
  operations: readonly TracedOperation[],
): readonly string[] {
  const acknowledgements = operations.flatMap((each) => (courseNameOf(each) === "put" && each.ok ? [each.ok] : []));
  return (["vote", "append"] as const).flatMap((kind) => {
    const all = peers.filter((message) => message.kind === kind && message.isAnswer);
    const responses = {
      kind,
      all,
      plausible: kind === "vote" ? repliesOfFreeVoters(peers) : all,
      outcomes: kind === "vote" ? firstAppendsAfterElections(peers) : acknowledgements,
      flags: possibleVerdictFields(all),
    };
    if (all.some(({ isYes }) => isYes === undefined)) learnVerdicts(responses);
    else if (mayUseOtherField(responses)) for (const answer of all) answer.isGuess = true;
    const example = all.find(({ isGuess }) => isGuess);
    if (example === undefined) return [];
    return `the reply “${signatureOf(responses, example)}” means ${example.isYes ? "yes" : "no"}`;
  });
}

/** Labels the responses that look like the typical success. If "reply, r=1" is a success, "reply, r=0" is not. */
function learnVerdicts(responses: Responses): void {
  const { kind, all, plausible, flags } = responses;
  const success = typicalSuccess(responses);
  if (success === undefined) return;
  const isLikeSuccess = (answer: RecordedPeerMessage): boolean =>
    signatureOf(responses, answer) === signatureOf(responses, success);
  const isComparable = (answer: RecordedPeerMessage): boolean =>
    answer.label === success.label && flags.get(answer)?.length === 1;
  // Logs are empty at first, so the first append succeeds. If its answer differs, the flag means something else.
  const isVerdict = isComparable(success) && (kind === "vote" || isLikeSuccess(all.find(isComparable) ?? success));
  // Without a flag, a rejected vote may differ in any other field, such as a status code.
  const forms = kind === "vote" && !isVerdict ? new Set(plausible.map(formOf)) : undefined;
  for (const answer of all) {
    if (answer.isYes !== undefined || forms?.has(formOf(answer)) === false) continue;
    if (!isLikeSuccess(answer) && !(isVerdict && isComparable(answer))) continue;
    answer.isYes = isLikeSuccess(answer);
    answer.isGuess = true;
  }
}

/** The last plausible response before an outcome is usually a success. Returns one if most of those look alike. */
function typicalSuccess(responses: Responses): RecordedPeerMessage | undefined {
  const { kind, plausible, outcomes } = responses;
  const decisive = outcomes
    .slice(0, OUTCOMES_MAX)
    .flatMap(({ from, event }) => plausible.findLast(({ to, arrived }) => to === from && arrived < event) ?? []);
  const groups = Map.groupBy(decisive, (answer) => signatureOf(responses, answer));
  const [success] = [...groups.values()].find((same) => same.length > decisive.length / 2) ?? [];
  if (success === undefined || success.isYes === false) return undefined;
  // A voter may also reject an outdated log. Logs are empty at first, so in case of doubt the first reply must agree.
  const signature = signatureOf(responses, success);
  const isDoubtful = kind === "vote" && (decisive.length < ELECTIONS_MIN || /=(?:false|0)\b/.test(signature));
  return isDoubtful && signatureOf(responses, plausible[0] ?? success) !== signature ? undefined : success;
}

/**
 * Returns the vote replies whose sender had neither campaigned nor replied in that term. The other replies are usually
 * rejections, and in a contested election they often arrive just before the victory.
 */
function repliesOfFreeVoters(peers: readonly RecordedPeerMessage[]): readonly RecordedPeerMessage[] {
  const lastTerms = new Map<string, number>();
  const replies: RecordedPeerMessage[] = [];
  for (const message of peers) {
    const term = message.request?.term ?? message.term ?? 0;
    if (message.kind !== "vote" || term <= (lastTerms.get(message.from) ?? -1)) continue;
    lastTerms.set(message.from, term);
    if (message.isAnswer) replies.push(message);
  }
  return replies;
}

/** A recognized field that never changes may be unused, like `success` in `success: false, supported: true`. */
function mayUseOtherField(responses: Responses): boolean {
  const { kind, all, flags } = responses;
  const [first] = all;
  if (first === undefined || all.some(({ isYes }) => isYes !== first.isYes)) return false;
  const firstFlags = flags.get(first) ?? [];
  const paperFlag = kind === "vote" ? /granted=(?:true|false)$/i : /success=(?:true|false)$/i;
  if (firstFlags.some((flag) => paperFlag.test(flag))) return false;
  if (first.isYes === false && firstFlags.length > 1) return true;
  if (kind === "vote") return all.some((answer) => signatureOf(responses, answer) !== signatureOf(responses, first));
  // Successful appends may have several reply types, and indexes that look like flags.
  const seen = new Set([...flags.values()].flat());
  return [...first.fields.keys()].some((name) => seen.has(`${name}=true`) && seen.has(`${name}=false`));
}

function signatureOf({ flags }: Responses, answer: RecordedPeerMessage): string {
  return [answer.label, ...(flags.get(answer) ?? [])].join(", ");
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
