// Terse texts of events, for table cells, logs and exports. lab/explain has the full sentences.
import type {
  ClientInvokeEvent,
  ClientReturnEvent,
  ClockEvent,
  HealEvent,
  JsonValue,
  LogChange,
  PartitionEvent,
  PersistEvent,
  ProbeEvent,
  StateEvent,
  TimerEvent,
  VerdictEvent,
  ViolationEvent,
} from "../trace/index.ts";

/** A change of state: "leader t5, voted n1, log +7..9, commit 6". */
export function stateText(event: StateEvent): string {
  const { role, term, leader, votedFor, log = [], commitIndex, lastApplied, membership, extra, why } = event;
  const words = [
    role,
    term === undefined ? undefined : `t${term}`,
    leader === undefined ? undefined : `leader ${leader ?? "none"}`,
    votedFor === undefined ? undefined : `voted ${votedFor ?? "none"}`,
    ...log.map(logChangeText),
    commitIndex === undefined ? undefined : `commit ${commitIndex}`,
    lastApplied === undefined ? undefined : `applied ${lastApplied}`,
    membership === undefined ? undefined : `voters ${membership.voters.join(" ")}`,
    ...Object.entries(extra ?? {}).map(([name, value]) => `${name}=${valueText(value)}`),
  ].filter((word) => word !== undefined);
  const text = words.length > 0 ? words.join(", ") : fallbackText(event);
  return why === undefined ? text : `${text} (${why})`;
}

/** A change of the log: "log +7..9 t3", "log -7..", "snapshot 40". */
function logChangeText(change: LogChange): string {
  switch (change.kind) {
    case "append": {
      const [first, last] = [change.entries[0], change.entries.at(-1)];
      if (first === undefined || last === undefined) return "log +";
      const range = first === last ? `${first.index}` : `${first.index}..${last.index}`;
      const text = first === last && first.text !== undefined ? ` ${first.text}` : "";
      return `log +${range} t${last.term}${text}`;
    }
    case "truncate":
      return `log -${change.from}..`;
    case "compact":
      return `snapshot ${change.to} t${change.term}`;
  }
}

function fallbackText({ progress, lastIndex }: StateEvent): string {
  if (progress !== undefined && progress !== null) {
    return `match ${Object.entries(progress)
      .map(([id, { match }]) => `${id}:${match}`)
      .join(" ")}`;
  }
  return lastIndex === undefined ? "state" : `last ${lastIndex}`;
}

/** A timer event: "⏱ election fires". */
export function timerText({ timer, action, due }: TimerEvent): string {
  if (action === "fire") return `⏱ ${timer} fires`;
  if (action === "cancel") return `⏱ ${timer} off`;
  return due === undefined ? `⏱ ${timer} set` : `⏱ ${timer} at ${(due / 1000).toFixed(3)}`;
}

/** A clock fault: "clock rate 1.1, jumps 50 ms". */
export function clockText({ rate, jumpMs }: ClockEvent): string {
  const words = [
    rate === undefined ? undefined : `rate ${rate}`,
    jumpMs === undefined ? undefined : `jumps ${jumpMs} ms`,
  ];
  return `clock ${words.filter((word) => word !== undefined).join(", ")}`;
}

/** A write: "disk done: t5, voted n2, log ..9". */
export function persistText({ phase, term, votedFor, lastIndex, snapshotIndex, detail }: PersistEvent): string {
  const words = [
    term === undefined ? undefined : `t${term}`,
    votedFor === undefined ? undefined : `voted ${votedFor ?? "none"}`,
    lastIndex === undefined ? undefined : `log ..${lastIndex}`,
    snapshotIndex === undefined ? undefined : `snapshot ${snapshotIndex}`,
    detail,
  ].filter((word) => word !== undefined);
  return words.length === 0 ? `disk ${phase}` : `disk ${phase}: ${words.join(", ")}`;
}

/** The beginning of an operation: "c1 put x=1". */
export function invokeText({ client, name, key, value }: ClientInvokeEvent): string {
  return `${client} ${operationText({ name, key, value })}`;
}

/** An operation without its client: "put x=1". */
export function operationText({
  name,
  key,
  value,
}: {
  readonly name: string;
  readonly key: string;
  readonly value?: JsonValue | undefined;
}): string {
  const what = key === "" ? name : `${name} ${valueText(key)}`;
  return value === undefined ? what : `${what}=${valueText(value)}`;
}

/** The end of an operation: "c1 put x ok, 3.2 ms". */
export function returnText(
  { client, outcome, value, detail, at }: ClientReturnEvent,
  invocation: { readonly name: string; readonly key: string; readonly invokedAt: number } | undefined,
): string {
  const what = invocation === undefined ? "" : ` ${operationText({ name: invocation.name, key: invocation.key })}`;
  const read = value === undefined ? "" : ` ${valueText(value)}`;
  const took = invocation === undefined ? "" : `, ${(at - invocation.invokedAt).toFixed(1)} ms`;
  return `${client}${what} ${outcome}${read}${took}${detail === undefined ? "" : `: ${detail}`}`;
}

/** Longer keys and values are truncated: a prefix is enough to distinguish them. */
const CHARACTERS_MAX = 16;

function valueText(value: JsonValue): string {
  const text = typeof value === "string" ? value : JSON.stringify(value);
  return text.length <= CHARACTERS_MAX ? text : `${text.slice(0, CHARACTERS_MAX - 4)}…`;
}

/** The key of a probe read, and the response. */
export function probeText({ key, outcome, value, replica }: ProbeEvent): string {
  if (outcome === "unanswered") return `get ${key}: no answer`;
  return `get ${key}: ${replica} returned ${value === undefined ? "no value" : JSON.stringify(value)}`;
}

/** "passed", or "failed" with the names of the failed checks. */
export function verdictText({ passed, failed }: VerdictEvent): string {
  return passed ? "passed" : `failed: ${failed.map(({ name }) => name).join(", ")}`;
}

/** The sides of a partition: "n1 n2 | n3". */
export function sidesText({ groups }: PartitionEvent): string {
  return groups.map((group) => group.join(" ")).join(" | ");
}

/** The label in an export of an event that concerns the whole run. */
export function runWideText(event: PartitionEvent | HealEvent | ViolationEvent | ProbeEvent | VerdictEvent): string {
  switch (event.type) {
    case "partition":
      return `partition ${sidesText(event)}`;
    case "heal":
      return "heal";
    case "violation":
      return `VIOLATION ${event.rule}: ${event.detail}`;
    case "probe":
      return `probe ${probeText(event)}`;
    case "verdict":
      return verdictText(event);
  }
}
