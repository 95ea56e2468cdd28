// The few steps of a failed run that its report shows. Nothing here knows the program's rules, so they are a selection
// and no proof: the steps that mention what the error names, and the faults with what followed from them.
import { OPERATOR, type Step, stepText } from "./calls/step.ts";

export interface Story {
  /** In order of time. The last one is the error. */
  readonly steps: readonly Step[];
  /** Faults that have no visible connection with the error. */
  readonly otherFaults: readonly Step[];
}

const STEPS_MAX = 16;
/** A word that more steps mention doesn't point at any of them. */
const MENTIONS_MAX = 8;
/** The time after a fault in which a failed call counts as its consequence. */
const AFTERMATH_MS = 2000;

export function storyOf({ steps: all }: { readonly steps: readonly Step[] }): Story {
  const error = all.find(({ kind }) => kind === "error");
  if (error === undefined) return { steps: [], otherFaults: [] };
  const faults = all.filter(({ kind }) => kind === "fault");
  const steps = all.filter(({ kind }) => kind !== "fault" && kind !== "error");
  const words: string[] = error.text.match(/\w([\w/.:-]*\w)?/g) ?? [];
  const apps = words.filter((word) => word !== "test" && steps.some(({ process }) => process === word));
  const named = mentions(
    steps,
    words.filter((word) => !apps.includes(word)),
  );
  const race = named.length === 0 ? lostUpdate(steps) : [];
  const isConnected = (fault: Step): boolean => {
    if (consequences(steps, fault).length > 0 || [...named, ...race].some((step) => meets(step, fault))) return true;
    return named.length === 0 && race.length === 0 && fault.process !== OPERATOR && !/^m\d$/.test(fault.process);
  };
  const causes = faults.filter(isConnected);
  const chosen = [
    ...causes.flatMap((fault) => [fault, ...(fault.target ? [fault.target] : [])]),
    ...named,
    ...race,
    ...(error.process === "test" ? [] : leadingTo(steps, error)),
    ...causes.flatMap((fault) => consequences(steps, fault)),
    ...causes.flatMap((fault) => lockChanges(steps, fault)),
    ...(apps.length > 1 && named.length === 0
      ? apps.flatMap((app) => steps.findLast(({ process }) => process === app) ?? [])
      : []),
    ...(named.length > 1 ? named.flatMap((step) => readBefore(steps, step)) : []),
    ...(named.length > 1 ? [] : causes.flatMap((fault) => surroundings(steps, fault))),
  ];
  const shown = new Set([...new Set(chosen.length > 0 ? chosen : steps.slice(-6))].slice(0, STEPS_MAX));
  return {
    steps: [...all.filter((step) => shown.has(step)), error],
    otherFaults: faults.filter((fault) => !shown.has(fault) && fault.process !== OPERATOR),
  };
}

/** The steps of apps that mention a key, an id or a number of the error. The longest such word decides. */
function mentions(steps: readonly Step[], all: readonly string[]): Step[] {
  const words = all.filter((word) => /[\d/]/.test(word));
  for (const word of words.sort((one, other) => other.length - one.length)) {
    const pattern = new RegExp(`(?<![\\w.-])${word.replaceAll(".", "\\.")}(?![\\w.-]| keys| more)`);
    const found = steps.filter(({ process, text, result }) => process !== "test" && pattern.test(`${text} ${result}`));
    if (found.length > 0 && found.length <= MENTIONS_MAX) return found;
  }
  return [];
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

/** A fault of a member meets the calls that it slows down, and serializable reads. */
function meets(step: Step, fault: Step): boolean {
  if (step.process === fault.process)
    return isDuring({ ...step, endMs: (step.endMs ?? step.atMs) + AFTERMATH_MS }, fault, AFTERMATH_MS);
  return isDuring(step, fault) && /, after |serializable/.test(stepText(step));
}

/** The first calls that failed or may have been stale, and locks that were lost. */
function consequences(steps: readonly Step[], fault: Step): Step[] {
  const isOfApp = steps.some(({ process }) => process === fault.process);
  const isAffected = ({ process, kind, isFailed, text, result }: Step): boolean => {
    if (fault.process === OPERATOR) return `${text} ${result}`.includes("has been compacted");
    if (isOfApp) return process === fault.process && (isFailed === true || kind === "loss");
    return isFailed === true || kind === "loss" || text.includes("serializable");
  };
  return steps
    .filter((step) => isDuring(step, fault, fault.process === OPERATOR ? Infinity : AFTERMATH_MS) && isAffected(step))
    .slice(0, 2);
}

/** If the target held a lock: when it took it, and who took it next while the fault lasted. */
function lockChanges(steps: readonly Step[], fault: Step): Step[] {
  const last = steps.findLast(({ process, lock, atMs }) => process === fault.process && lock && atMs <= fault.atMs);
  if (last?.kind !== "acquire") return [];
  const next = steps.find(({ kind, lock, atMs }) => kind === "acquire" && lock === last.lock && atMs > fault.atMs);
  return next && isDuring(next, fault) ? [last, next] : [last];
}

/** The call on whose result a step may rest. */
function readBefore(steps: readonly Step[], step: Step): Step[] {
  const before = steps.findLast(
    ({ process, kind, atMs }) => process === step.process && kind === "call" && atMs < step.atMs,
  );
  return before?.result !== undefined && !/^(ok|succeeded|deleted)/.test(before.result) ? [before] : [];
}

/** What the target did just before and after a fault, and what the others did meanwhile. */
function surroundings(steps: readonly Step[], fault: Step): Step[] {
  const { target, atMs } = fault;
  const acts = steps.filter(
    (step) =>
      step !== target && (step.kind === "call" || step.kind === "event") && !/^(lock|release)$/.test(step.method ?? ""),
  );
  const own = acts.filter(({ process }) => process === fault.process);
  if (own.length === 0) return [];
  const endMs = target?.isFailed ? (target.endMs ?? atMs) : (fault.endMs ?? atMs);
  const meanwhile = acts.filter((step) => step.atMs > atMs && step.atMs < endMs);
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
function leadingTo(steps: readonly Step[], { process }: Step): Step[] {
  return steps.filter((step) => step.process === process || step.method?.startsWith(`${process}.`)).slice(-3);
}
