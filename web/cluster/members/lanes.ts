// Builds each member's lane: its history of roles and terms. A member cannot report the time before its last restart or
// while it is down, so those periods are inferred from the other members' role changes (`standings`) and links.
import type { RoleChange } from "../../../src/server/ui/status.ts";
import type { ClusterState, Span } from "../cluster-state.ts";

/** A link that connects this soon after startup is an initial connection, not the end of an outage. */
const INITIAL_CONNECT_MS = 3000;

/** Returns each member's role history in chronological order, keyed by member ID. */
export function lanesOf(state: ClusterState, now: number): ReadonlyMap<string, readonly Span[]> {
  // A member without a name was added, and has never started.
  const started = state.members.filter(({ name }) => name !== "");
  return new Map(started.map(({ id, isUp }) => [id, laneOf(state, { id, isUp, now })]));
}

function laneOf(state: ClusterState, { id, isUp, now }: { id: string; isUp: boolean; now: number }): readonly Span[] {
  const runs = state.runsOf(id);
  const spans: Span[] = [];
  let coveredUntil = Number.NEGATIVE_INFINITY;
  for (const run of runs) {
    const begin = run.standings[0]?.at ?? run.heardAt;
    const isLast = run === runs.at(-1);
    const end = isLast && isUp ? now : run.heardAt;
    // A member that begins in term 0 is new: it wasn't down before.
    const isNew = run.standings[0]?.term === 0;
    const before = isNew ? [] : seenByOthers(state, id, { from: coveredUntil, to: begin });
    spans.push(...before, ...spansOf(run.standings, end));
    coveredUntil = end;
  }
  if (!isUp) {
    const seen = runs.length === 0 ? seenByOthers(state, id, { from: coveredUntil, to: now }) : [];
    const deadFrom = runs.length === 0 ? (seen.findLast(({ role }) => role === "dead")?.from ?? now) : coveredUntil;
    spans.push(...seen.filter(({ from }) => from < deadFrom));
    spans.push({ from: deadFrom, to: now, role: "dead", term: seen.at(-1)?.term ?? spans.at(-1)?.term ?? 0 });
  }
  return spans.filter(({ from, to }) => to > from);
}

function spansOf(roleChanges: readonly RoleChange[], end: number): Span[] {
  return roleChanges.map(({ at, role, term }, index) => ({
    from: at,
    to: roleChanges[index + 1]?.at ?? end,
    role,
    term,
  }));
}

/** A member's spans for a period that it can't report, as seen by the member with the longest record. */
function seenByOthers(state: ClusterState, id: string, { from, to }: { from: number; to: number }): Span[] {
  const others = state.members
    .filter((member) => member.id !== id)
    .flatMap((member) => state.runsOf(member.id).slice(-1));
  const [witness] = others.toSorted((a, b) => (a.standings[0]?.at ?? a.heardAt) - (b.standings[0]?.at ?? b.heardAt));
  if (witness === undefined) return [];
  const ends = [...witness.standings, ...witness.links].map(({ at }) => at).filter((at) => at > from && at < to);
  const startedAt = witness.standings[0]?.at ?? to;
  const begin = Math.max(from, startedAt);
  const moments = [...new Set([begin, ...ends.filter((at) => at > begin)])].sort((a, b) => a - b);
  return moments.flatMap((at, index): Span[] => {
    const end = moments[index + 1] ?? to;
    const roleChange = witness.standings.findLast((one) => one.at <= at);
    if (roleChange === undefined || end <= at) return [];
    const link = witness.links.findLast((one) => one.member === id && one.at <= at);
    // Before its first recorded change, a link had the opposite state, unless that change is the first connection after
    // a start.
    const next = witness.links.find((one) => one.member === id && one.at > at);
    const isConnected =
      link?.isConnected ?? (next === undefined || !next.isConnected || next.at - startedAt < INITIAL_CONNECT_MS);
    const role = roleChange.leader === id ? "leader" : "follower";
    return [{ from: at, to: end, role: isConnected ? role : "dead", term: roleChange.term }];
  });
}

/** A time without a leader. */
export interface LeaderGap {
  readonly from: number;
  readonly to: number;
  /** The previous and the next leader. `after` is undefined while there is still no leader. */
  readonly before: string | undefined;
  readonly after: string | undefined;
  /** The next leader's term. */
  readonly term: number | undefined;
}

/** The leaderships of removed members, as the remaining members recorded them. */
function removedLeaders(state: ClusterState, lanes: ReadonlyMap<string, unknown>): readonly (Span & { id: string })[] {
  const runs = [...lanes.keys()].flatMap((id) => state.runsOf(id));
  return runs.flatMap(({ standings, heardAt }) =>
    standings.flatMap(({ at, leader, term }, index) =>
      leader === undefined || lanes.has(leader)
        ? []
        : [{ id: leader, from: at, to: standings[index + 1]?.at ?? heardAt, role: "leader" as const, term }],
    ),
  );
}

/** Returns each leader change with its leaderless interval, which may have zero length. */
export function leaderGapsOf(state: ClusterState, now: number): readonly LeaderGap[] {
  const lanes = lanesOf(state, now);
  const memberLeaderships = [...lanes].flatMap(([id, spans]) =>
    spans.filter(({ role }) => role === "leader").map((span) => ({ id, ...span })),
  );
  const leads = [...memberLeaderships, ...removedLeaders(state, lanes)].sort(
    (a, b) => a.from - b.from || a.term - b.term,
  );
  const gaps: LeaderGap[] = [];
  let last: (typeof leads)[number] | undefined;
  for (const lead of leads) {
    if (last !== undefined && (lead.id !== last.id || lead.term !== last.term))
      gaps.push({
        from: Math.min(last.to, lead.from),
        to: lead.from,
        before: last.id,
        after: lead.id,
        term: lead.term,
      });
    last = last === undefined || lead.to >= last.to || lead.term > last.term ? lead : last;
  }
  // Without a current status, the page cannot know whether another member has taken over.
  if (last !== undefined && last.to < now && !state.isOutdated)
    gaps.push({ from: last.to, to: now, before: last.id, after: undefined, term: undefined });
  return gaps;
}
