// Notable moments of a long run, as starting points for a reader.
import type { TraceNodeId } from "../trace/index.ts";
import type { NarrationLine } from "./narration.ts";
import type { Recording } from "./recording/recording.ts";
import { elapsedText } from "./text/elapsed.ts";
import { code, say, strong } from "./text/phrase.ts";

/** At most this many moments of each kind are listed. */
const PER_KIND_MAX = 4;

/** Lists periods with no leader or several leaders, the slowest response, and violations, in chronological order. */
export function notableMoments(recording: Recording): readonly NarrationLine[] {
  const periods = leaderPeriods(recording);
  const firstWithLeader = periods.findIndex(({ leaders }) => leaders.length > 0);
  const leaderless = periods.filter(
    ({ leaders }, index) => leaders.length === 0 && index > firstWithLeader && firstWithLeader >= 0,
  );
  const multiLeader = periods.filter(({ leaders }) => leaders.length > 1);
  const found = [
    ...longest(leaderless).map((period) => leaderlessLine(periods, period)),
    ...longest(multiLeader).map(multiLeaderLine),
    ...slowestAnswer(recording),
    ...violations(recording),
  ];
  return found.toSorted((one, other) => one.event - other.event);
}

interface Leader {
  readonly replica: TraceNodeId;
  readonly term: number | undefined;
}

/** A period during which the same set of replicas considered themselves leaders. */
interface Period {
  readonly event: number;
  readonly from: number;
  readonly to: number;
  readonly leaders: readonly Leader[];
}

function leaderPeriods({ transitions, endMs }: Recording): readonly Period[] {
  const leading = new Map<TraceNodeId, Leader>();
  const periods: Period[] = [{ event: 1, from: 0, to: endMs, leaders: [] }];
  for (const { event, at, replica, before, after } of transitions.all) {
    if (after.role === "leader") leading.set(replica, { replica, term: after.term });
    else if (before.role === "leader") leading.delete(replica);
    else continue;
    const last = periods.pop();
    if (last !== undefined && last.from < at) periods.push({ ...last, to: at });
    const leaders = [...leading.values()];
    // A leader that resumes and steps down at the same time does not interrupt a period.
    const continued = JSON.stringify(periods.at(-1)?.leaders) === JSON.stringify(leaders) ? periods.pop() : undefined;
    periods.push({ event, from: at, ...continued, to: endMs, leaders });
  }
  return periods;
}

function longest(periods: readonly Period[]): readonly Period[] {
  return periods.toSorted((one, other) => other.to - other.from - (one.to - one.from)).slice(0, PER_KIND_MAX);
}

function leaderlessLine(periods: readonly Period[], period: Period): NarrationLine {
  const { event, from, to } = period;
  const [next] = periods[periods.indexOf(period) + 1]?.leaders ?? [];
  const then =
    next === undefined ? say`, until the end` : say`, then ${next.replica} leads${termSuffix(next, " term ")}`;
  return { event, at: from, text: say`${strong("No leader")} for ${elapsedText({ from, to })}${then}` };
}

function multiLeaderLine({ event, from, to, leaders }: Period): NarrationLine {
  const names = leaders.map((leader) => `${leader.replica}${termSuffix(leader, " in term ")}`).join(", ");
  const title = leaders.length === 2 ? "Two leaders" : `${leaders.length} leaders`;
  return { event, at: from, text: say`${strong(title)} for ${elapsedText({ from, to })}: ${names}` };
}

function termSuffix({ term }: Leader, prefix: string): string {
  return term === undefined ? "" : `${prefix}${term}`;
}

function slowestAnswer({ operations }: Recording): readonly NarrationLine[] {
  let slowest: NarrationLine | undefined;
  let slowestMs = 0;
  for (const { event, invoked, returned } of operations.all) {
    if (returned?.outcome !== "ok" || returned.at - invoked.at <= slowestMs) continue;
    slowestMs = returned.at - invoked.at;
    const text = say`${strong("Slowest response")}: ${elapsedText({ from: invoked.at, to: returned.at })} for ${invoked.name} ${code(invoked.key)}`;
    slowest = { event, at: invoked.at, text };
  }
  return slowest === undefined ? [] : [slowest];
}

function violations(recording: Recording): readonly NarrationLine[] {
  return recording.violations.slice(0, PER_KIND_MAX).map(({ event, violation }) => ({
    event,
    at: violation.at,
    text: say`${strong(`Rule broken: ${violation.rule}`)}`,
  }));
}
