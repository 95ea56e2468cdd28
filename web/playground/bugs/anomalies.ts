// Detects anomalies in a trace, which are failures that a user can see: two leaders in one term, lost writes and stale
// reads.
import {
  code,
  type Phrase,
  type Recording,
  requestText,
  say,
  type TracedOperation,
  valueText,
} from "../../../src/lab/explain/index.ts";
import { RunState } from "../../../src/lab/trace/index.ts";
import { contactedMember } from "../stage/requests.ts";
import { formatList } from "../user-actions.ts";

export type Anomaly = {
  /** The first event at which the failure is visible. */
  readonly event: number;
  /** A short label, such as "Lost write". */
  readonly name: string;
  readonly title: Phrase;
  readonly detail: Phrase;
} & (
  | {
      readonly kind: "two-leaders";
      readonly term: number;
      readonly leaders: readonly string[];
      /** The members that voted for both leaders. */
      readonly voters: readonly string[];
    }
  /** `member` committed another entry at `index`. */
  | {
      readonly kind: "lost-write";
      readonly operation: TracedOperation;
      readonly member: string;
      readonly index: number;
    }
  | { readonly kind: "stale-read"; readonly operation: TracedOperation; readonly member: string | undefined }
);

/** Returns all user-visible failures in a run, in chronological order. */
export function findAnomalies(recording: Recording): readonly Anomaly[] {
  return [...twoLeaders(recording), ...lostWrites(recording), ...staleReads(recording)].toSorted(
    (one, other) => one.event - other.event,
  );
}

function twoLeaders(recording: Recording): readonly Anomaly[] {
  const firstLeaders = new Map<number, string>();
  return recording.transitions.all.flatMap(({ event, replica, before, after: { role, term } }): Anomaly[] => {
    if (role !== "leader" || before.role !== "candidate" || term === undefined) return [];
    const first = firstLeaders.get(term);
    if (first === undefined) firstLeaders.set(term, replica);
    if (first === undefined || first === replica) return [];
    const leaders = [first, replica];
    const [firstVoters = [], secondVoters = []] = leaders.map((leader) =>
      votersFor(recording, { leader, term, event }),
    );
    const voters = firstVoters.filter((voter) => secondVoters.includes(voter));
    const title = say`${first} and ${replica} both won term ${term}`;
    const detail = say`${first} has the votes of ${formatList(firstVoters)}; ${replica} has those of ${formatList(secondVoters)}.`;
    return [{ kind: "two-leaders", name: "Two leaders", event, title, detail, term, leaders, voters }];
  });
}

/** Returns the candidate and the members that granted it their vote before `event`. */
function votersFor(
  recording: Recording,
  { leader, term, event }: { readonly leader: string; readonly term: number; readonly event: number },
): readonly string[] {
  const voters = new Set([leader]);
  for (let number = 1; number < event; number++) {
    const sent = recording.event(number);
    if (sent.type !== "send" || sent.message !== "RequestVoteResponse") continue;
    if (sent.to === leader && sent.term === term && sent.summary === "granted") voters.add(sent.from);
  }
  return recording.replicas.filter((replica) => voters.has(replica));
}

/**
 * Finds acknowledged writes at whose index a leader has committed a different entry. Writes that appear in the log more
 * than once are not checked.
 */
function lostWrites(recording: Recording): readonly Anomaly[] {
  const { entries, operations } = recording;
  const repeated = new Set(entries.repeated.map(({ entry }) => entry.operation));
  const acknowledged = new Map<TracedOperation, number>();
  const state = new RunState();
  const anomalies: Anomaly[] = [];
  for (let event = 1; event <= recording.eventCount; event++) {
    const current = recording.event(event);
    state.apply(current);
    if (current.type === "client-return" && current.outcome === "ok" && !repeated.has(current.operation)) {
      const [operation, origin] = [operations.of(current.operation), entries.ofOperation(current.operation)];
      if (operation !== undefined && origin !== undefined) acknowledged.set(operation, origin.entry.index);
    }
    if (current.type !== "state" || current.commitIndex === undefined) continue;
    const { replica: member, commitIndex } = current;
    if (state.roleOf(member) !== "leader") continue;
    for (const [operation, index] of acknowledged) {
      const entry = index <= commitIndex ? state.replica(member)?.log?.entryAt(index) : undefined;
      if (entry === undefined || entry.operation === operation.invoked.operation) continue;
      acknowledged.delete(operation);
      const title = say`${code(writeText(operation))} was acknowledged, and is gone`;
      const detail = say`${operation.invoked.client} was told that the write succeeded. The write was entry ${index}, and ${member} has committed another entry there.`;
      anomalies.push({ kind: "lost-write", name: "Lost write", event, title, detail, operation, member, index });
    }
  }
  return anomalies;
}

/** A read is stale when a put was acknowledged before it began, and the value read is older than that put. */
function staleReads(recording: Recording): readonly Anomaly[] {
  const byKey = Map.groupBy(recording.operations.all, ({ invoked }) => invoked.key);
  // Check only keys that use just put and get, because other operations make a value's origin ambiguous.
  const putGetHistories = [...byKey.values()].filter((all) =>
    all.every(({ invoked }) => /^(put|get)$/.test(invoked.name)),
  );
  return putGetHistories.flatMap((all) => {
    const puts = all.filter(({ invoked }) => invoked.name === "put");
    return all.flatMap((operation): Anomaly[] => {
      const { invoked, returned, returnedEvent: event } = operation;
      if (invoked.name !== "get" || returned?.outcome !== "ok" || event === undefined) return [];
      const sources = puts.filter((put) => put.invoked.value === returned.value && put.event < event);
      const newer = puts.findLast(
        (put) => precedes(put, operation) && sources.every((source) => precedes(source, put)),
      );
      if (newer === undefined) return [];
      const member = contactedMember(recording, operation, event);
      const title = say`${invoked.client} read ${code(valueText(returned.value))} after ${code(writeText(newer))} was acknowledged`;
      const ms = Math.round(invoked.at - (newer.returned?.at ?? 0));
      const detail = say`${newer.invoked.client} got the acknowledgement ${ms} ms before ${invoked.client} sent the read.`;
      return [{ kind: "stale-read", name: "Stale read", event, title, detail, operation, member }];
    });
  });
}

/** Whether one operation was acknowledged before the other began. */
function precedes(
  { returned, returnedEvent = Number.POSITIVE_INFINITY }: TracedOperation,
  other: TracedOperation,
): boolean {
  return returned?.outcome === "ok" && returnedEvent < other.event;
}

/** Formats a write, such as "k0=fig". */
export function writeText({ invoked }: TracedOperation): string {
  return requestText(invoked).replace(/^put /, "");
}
