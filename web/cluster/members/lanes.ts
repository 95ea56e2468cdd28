// Derives each member's lane (its history of roles and terms) and the leader changes from the members' records.
//
// Reports are fetched only while a page is visible, and a member loses its record when it exits. The end of a record
// therefore says nothing about when the member stopped. The other members' records fill such a period, and whatever no
// record covers is unknown.
import type { RoleChange } from "../../../src/server/ui/status.ts";
import { type ClusterState, isMajorityUp, type Run } from "../cluster-state.ts";

/** A member's role and term during a period. */
export interface Span {
  readonly from: number;
  readonly to: number;
  /** "connected" means that another member had contact with it, and "dead" that this contact was lost. */
  readonly role: RoleChange["role"] | "connected" | "dead";
  readonly term: number | undefined;
  /** Whether the span comes from another member's record, so that this member's requests are unknown. */
  readonly isInferred?: boolean;
}

/** A leader change, with its time without a leader, which may have zero length. */
export interface LeaderGap {
  readonly from: number;
  readonly to: number;
  /** The previous and the next leader. `after` is undefined while there is still no leader. */
  readonly before: string;
  readonly after: string | undefined;
  /** The next leader's term. */
  readonly term: number | undefined;
}

/** What one run of a member has recorded, and the period that this covers. */
interface MemberRecord extends Pick<Run, "links"> {
  readonly member: string;
  readonly from: number;
  readonly to: number;
  readonly spans: readonly (Omit<RoleChange, "at"> & Pick<Span, "from" | "to">)[];
}

/** Returns each member's spans in chronological order, keyed by member ID. Unknown periods have no span. */
export function lanesOf(state: ClusterState, now: number): ReadonlyMap<string, readonly Span[]> {
  const records = recordsOf(state, now);
  // A member without a name was added, and has never started.
  const started = state.members.filter(({ name }) => name !== "");
  return new Map(started.map(({ id }) => [id, laneOf(id, records, now)]));
}

/** Returns the leader changes that a member has recorded from beginning to end, oldest first. */
export function leaderGapsOf(state: ClusterState, now: number): readonly LeaderGap[] {
  const records = recordsOf(state, now);
  const leaderships = leadershipsOf(records);
  return leaderships.flatMap(({ leader: before, to: endedAt }, index) => {
    const next = leaderships[index + 1];
    // Members that don't respond may have elected a leader, if they are a majority.
    if (next === undefined && (endedAt >= now || !isMajorityUp(state.members))) return [];
    const to = next?.from ?? now;
    const from = Math.min(endedAt, to);
    const isRecorded = records.some((record) => record.from <= from && to <= record.to);
    return isRecorded ? { from, to, before, after: next?.leader, term: next?.term } : [];
  });
}

function recordsOf(state: ClusterState, now: number): readonly MemberRecord[] {
  return state.members.flatMap(({ id, isUp }) =>
    state.runsOf(id).map(({ standings, links, heardAt }, index, runs) => {
      const to = isUp && !state.isOutdated && index === runs.length - 1 ? now : heardAt;
      const spans = standings.map(({ at, ...rest }, place) => ({
        ...rest,
        from: at,
        to: standings[place + 1]?.at ?? to,
      }));
      return { member: id, from: standings[0]?.at ?? to, to, spans, links };
    }),
  );
}

function laneOf(id: string, records: readonly MemberRecord[], now: number): readonly Span[] {
  const others = records.filter(({ member }) => member !== id).toSorted((a, b) => a.from - b.from);
  const spans: Span[] = [];
  const inferUntil = (end: number): void => {
    for (const witness of others) {
      const from = Math.max(witness.from, spans.at(-1)?.to ?? witness.from);
      spans.push(...seenBy(witness, id, { from, to: Math.min(end, witness.to) }));
    }
  };
  for (const own of records.filter(({ member }) => member === id)) {
    inferUntil(own.from);
    spans.push(...own.spans);
  }
  inferUntil(now);
  return spans;
}

/** A member's spans in a period, as far as another member's record shows them. */
function seenBy(witness: MemberRecord, id: string, { from, to }: Pick<Span, "from" | "to">): readonly Span[] {
  if (to <= from) return [];
  const links = witness.links.filter(({ member }) => member === id);
  const changes = [...witness.spans.map((span) => span.from), ...links.map(({ at }) => at)];
  const moments = [from, ...changes.filter((at) => at > from && at < to).sort((a, b) => a - b)];
  return moments.flatMap((at, index): Span | [] => {
    const period = { from: at, to: moments[index + 1] ?? to, term: undefined, isInferred: true };
    const standing = witness.spans.findLast((span) => span.from <= at);
    if (standing?.leader === id) return { ...period, role: "leader", term: standing.term };
    const link = links.findLast((one) => one.at <= at);
    if (link !== undefined) return { ...period, role: link.isConnected ? "connected" : "dead" };
    // A link that was lost later was connected until then.
    return links[0]?.isConnected === false ? { ...period, role: "connected" } : [];
  });
}

/** Each term's leader, until it stepped down or, if its own record lacks that, until no member followed it. */
function leadershipsOf(records: readonly MemberRecord[]) {
  const sightings = records.flatMap(({ member, spans, to: recordEnd }) =>
    spans.flatMap(({ leader, term, from, to }) =>
      leader === undefined ? [] : { leader, term, from, to, isStepDown: leader === member && to < recordEnd },
    ),
  );
  return [...Map.groupBy(sightings, ({ term }) => term)]
    .map(([term, all]) => ({
      term,
      leader: all[0]?.leader ?? "",
      from: Math.min(...all.map(({ from }) => from)),
      to: all.find(({ isStepDown }) => isStepDown)?.to ?? Math.max(...all.map(({ to }) => to)),
    }))
    .sort((a, b) => a.term - b.term);
}
