// Selects the steps of a failed run to show in its report: those that mention a name from the error message, and the
// faults with their consequences. The application's invariants are unknown, so the selection is heuristic.
// If the message has no name, the report shows calls that contain a number from the message, calls made around a
// fault, or a lost update. If there are none of these, it shows no calls.
import { isSlowCall, OPERATOR, type Step } from "./calls/step.ts";
import { findRelatedSteps, type RelatedSteps, wordsOf } from "./related-steps.ts";

export interface Story {
  /** In order of time. The last one is the error. */
  readonly steps: readonly Step[];
  /** Faults that have no visible connection with the error. */
  readonly otherFaults: readonly Step[];
  /** A warning that the steps are a guess, or that none were found. Undefined if they clearly relate to the error. */
  readonly caveat: string | undefined;
}

interface Run {
  /** Without the faults and the error. */
  readonly steps: readonly Step[];
  readonly faults: readonly Step[];
  /** The last steps of the app or service that threw. */
  readonly last: readonly Step[];
}

interface StepSelection extends Pick<Story, "caveat"> {
  /** Sorted by relevance, highest first. */
  readonly chosen: readonly Step[];
}

const STEPS_MAX = 16;
const NO_NAME = "The error message mentions no key or ID that a call used.";
const NO_STORY = "Add one to the message to see the related steps, or open the trace.";
/** The time after a fault in which a failed call counts as its consequence. */
const AFTERMATH_MS = 2000;

export function storyOf({ steps: all }: { readonly steps: readonly Step[] }): Story {
  const error = all.find(({ kind }) => kind === "error");
  if (error === undefined) return { steps: [], otherFaults: [], caveat: undefined };
  const faults = all.filter(({ kind }) => kind === "fault");
  const steps = all.filter(({ kind }) => kind !== "fault" && kind !== "error");
  const message = error.text.replace(/^throws (\w*Error: )?/, "");
  const named = findRelatedSteps(steps, message);
  const last = error.process === "test" ? [] : stepsBeforeError(steps, error);
  const { chosen, caveat } = named
    ? selectByName({ steps, faults, last }, named)
    : selectByHeuristics({ steps, faults, last }, message);
  const shown = new Set([...new Set(chosen)].slice(0, STEPS_MAX));
  return {
    steps: [...all.filter((step) => shown.has(step)), error],
    otherFaults: faults.filter((fault) => !shown.has(fault) && fault.process !== OPERATOR),
    caveat,
  };
}

function selectByName({ steps, faults, last }: Run, { steps: named, caveat }: RelatedSteps): StepSelection {
  const causes = faults.filter(
    (fault) => consequences(steps, fault).length > 0 || named.some((step) => mayBeAffectedBy(step, fault)),
  );
  const chosen = [
    ...named,
    ...causes.flatMap(withTarget),
    ...last.slice(-1).filter(({ result, isFailed }) => result === undefined || isFailed),
    ...causes.flatMap((fault) => consequences(steps, fault)),
    ...causes.flatMap((fault) => lockChanges(steps, fault)),
    ...named.flatMap((step) => readBefore(steps, step)),
  ];
  return { chosen, caveat };
}

function selectByHeuristics({ steps, faults, last }: Run, message: string): StepSelection {
  const race = lostUpdate(steps);
  const causes = faults.filter((fault) => {
    if (consequences(steps, fault).length > 0 || race.some((step) => mayBeAffectedBy(step, fault))) return true;
    return race.length === 0 && fault.process !== OPERATOR && !/^m\d$/.test(fault.process);
  });
  const lastOfApps = wordsOf(message).flatMap(
    (word) => steps.findLast(({ process }) => process === word && word !== "test") ?? [],
  );
  const guesses = [
    { words: "the faults with the calls around them", steps: causes.flatMap(withTarget) },
    { words: "a put that overwrites another app's write", steps: race },
    { words: "the last steps of the apps that the error names", steps: lastOfApps.length > 1 ? lastOfApps : [] },
  ].filter((guess) => guess.steps.length > 0);
  const chosen = [
    ...last,
    ...guesses.flatMap((guess) => guess.steps),
    ...[consequences, lockChanges, surroundings].flatMap((findSteps) =>
      causes.flatMap((fault) => findSteps(steps, fault)),
    ),
  ];
  if (guesses.length > 0)
    return {
      chosen,
      caveat: `${NO_NAME} These steps may be unrelated: ${guesses.map(({ words }) => words).join("; ")}.`,
    };
  // The last steps of the process that threw are relevant, and need no caveat.
  return { chosen, caveat: last.length > 0 || steps.length === 0 ? undefined : `${NO_NAME} ${NO_STORY}` };
}

function withTarget(fault: Step): Step[] {
  return fault.target ? [fault, fault.target] : [fault];
}

/** The first plain put of a key that another process has put since it was read. */
function lostUpdate(steps: readonly Step[]): Step[] {
  const reads = new Map<string, Step>();
  const puts = new Map<string | undefined, { read: Step; put: Step }>();
  for (const step of steps) {
    const reader = `${step.process} ${step.key}`;
    if (step.method === "get" || step.method === "getKey") reads.set(reader, step);
    const read = reads.get(reader);
    if (step.method !== "put" || read === undefined) continue;
    reads.delete(reader);
    const other = puts.get(step.key);
    const overlaps = other !== undefined && (read.atMs < other.put.atMs || read.result === other.read.result);
    if (overlaps && other.put.process !== step.process) return [other.read, other.put, read, step];
    puts.set(step.key, { read, put: step });
  }
  return [];
}

function isDuring({ atMs, endMs = atMs }: Step, fault: Step, slackMs = 0): boolean {
  return endMs >= fault.atMs && atMs <= (fault.endMs ?? fault.atMs) + slackMs;
}

/**
 * Whether a fault may have affected a step. A fault in another process affects only slow calls and serializable reads.
 */
function mayBeAffectedBy(step: Step, fault: Step): boolean {
  if (step.process === fault.process)
    return isDuring({ ...step, endMs: (step.endMs ?? step.atMs) + AFTERMATH_MS }, fault, AFTERMATH_MS);
  return isDuring(step, fault) && (isSlowCall(step) || step.isSerializable === true);
}

/** The first calls that failed or may have been stale, and locks that were lost. */
function consequences(steps: readonly Step[], fault: Step): Step[] {
  const isAppFault = steps.some(({ process }) => process === fault.process);
  const isAffected = ({ process, kind, isFailed, isCompacted, isSerializable }: Step): boolean => {
    if (fault.process === OPERATOR) return isCompacted === true;
    if (isAppFault) return process === fault.process && (isFailed === true || kind === "loss");
    return isFailed === true || kind === "loss" || isSerializable === true;
  };
  return steps
    .filter((step) => isDuring(step, fault, fault.process === OPERATOR ? Infinity : AFTERMATH_MS) && isAffected(step))
    .slice(0, 2);
}

/** If the fault's target held a lock, returns that acquisition, and the next acquisition if it was during the fault. */
function lockChanges(steps: readonly Step[], fault: Step): Step[] {
  const last = steps.findLast(({ process, lock, atMs }) => process === fault.process && lock && atMs <= fault.atMs);
  if (last?.kind !== "acquire") return [];
  const next = steps.find(({ kind, lock, atMs }) => kind === "acquire" && lock === last.lock && atMs > fault.atMs);
  return next && isDuring(next, fault) ? [last, next] : [last];
}

/** Returns the preceding call if the step may depend on its result, because it used the same key or service. */
function readBefore(steps: readonly Step[], step: Step): Step[] {
  const before = steps.findLast(
    ({ process, kind, atMs }) => process === step.process && kind === "call" && atMs < step.atMs,
  );
  if (before?.result === undefined || /^(ok|succeeded|deleted)/.test(before.result)) return [];
  const subjectOf = ({ method = "", key }: Step): string | undefined => /^.+(?=\.)/.exec(method)?.[0] ?? key;
  return subjectOf(step) !== undefined && subjectOf(before) === subjectOf(step) ? [before] : [];
}

/** Returns the target's steps just before and after a fault, and the steps of other processes during the fault. */
function surroundings(steps: readonly Step[], fault: Step): Step[] {
  const { target, atMs } = fault;
  const actions = steps.filter(
    (step) =>
      step !== target && (step.kind === "call" || step.kind === "event") && !/^(lock|release)$/.test(step.method ?? ""),
  );
  const own = actions.filter(({ process }) => process === fault.process);
  if (own.length === 0) return [];
  const endMs = target?.isFailed ? (target.endMs ?? atMs) : (fault.endMs ?? atMs);
  const meanwhile = actions.filter((step) => step.atMs > atMs && step.atMs < endMs);
  const sameKey = meanwhile.filter(({ key }) => key !== undefined && key === target?.key);
  return [
    ...own.filter((step) => step.atMs <= atMs).slice(-1),
    ...own.filter((step) => step.atMs >= endMs).slice(0, 2),
    ...meanwhile.filter(({ process, kind }) => process === fault.process && kind === "event").slice(0, 2),
    ...(sameKey.length > 0 || target?.isFailed
      ? sameKey
      : meanwhile.filter(({ process }) => process !== fault.process)
    ).slice(0, 2),
  ];
}

/** The last steps of the app that threw, or the last calls of the service that did. */
function stepsBeforeError(steps: readonly Step[], { process }: Step): Step[] {
  return steps.filter((step) => step.process === process || step.method?.startsWith(`${process}.`)).slice(-3);
}
