// The column left of the lanes: the event stepper, the members' labels, and the number of visible operations.
import type { CSSProperties, JSX } from "preact";
import type { Recording } from "../../src/lab/explain/index.ts";
import type { TraceNodeId } from "../../src/lab/trace/index.ts";
import { roleOrLearner } from "../shared/learners.ts";
import { MemberLabel } from "../shared/member-label.tsx";
import { roleStateAfter } from "./event-state.ts";
import { formatOperationCount, recordsOperations } from "./panels/headline-bar.tsx";
import type { SeekOptions } from "./search/navigation.ts";

export interface MembersProps {
  readonly recording: Recording;
  readonly members: readonly TraceNodeId[];
  /** The labels show the state after this event. If it is undefined, they show how long each member led. */
  readonly event: number | undefined;
  /** The event that the user has chosen. */
  readonly chosenEvent: number | undefined;
  readonly chosenMember: TraceNodeId | undefined;
  readonly operations: number;
  readonly walk: (walk: SeekOptions) => void;
  readonly onPick: (member: TraceNodeId) => void;
}

export function Members(props: MembersProps): JSX.Element {
  const { recording, members, event, chosenEvent, chosenMember, operations, walk, onPick } = props;
  return (
    <div class="members">
      <div class="stepper">
        <button type="button" aria-label="Previous event" onClick={() => walk({ goal: "event", direction: -1 })}>
          ‹
        </button>
        <span>{chosenEvent === undefined ? "step" : `event ${chosenEvent.toLocaleString("en")}`}</span>
        <button type="button" aria-label="Next event" onClick={() => walk({ goal: "event", direction: 1 })}>
          ›
        </button>
      </div>
      {members.map((replica) => (
        <button
          type="button"
          class="lane-label"
          key={replica}
          title={replica}
          aria-pressed={chosenMember === replica}
          onClick={() => onPick(replica)}
        >
          {event === undefined ? (
            <LeaderTimeLabel recording={recording} replica={replica} />
          ) : (
            <LaneLabel recording={recording} replica={replica} event={event} />
          )}
        </button>
      ))}
      {recordsOperations(recording) && (
        <div class="clients">
          <h2>Clients</h2>
          <p>{formatOperationCount(operations)}</p>
        </div>
      )}
    </div>
  );
}

/** Returns the style that widens the column of labels for long names. */
export function labelsWidth(names: readonly string[]): CSSProperties {
  return { "--name-length": Math.max(0, ...names.map(({ length }) => length)) };
}

/**
 * Returns the replicas to draw as rows (lanes) of the timeline. A spare machine is omitted if it never joins the
 * cluster and never sends a message to another replica.
 */
export function visibleReplicas(recording: Recording): readonly TraceNodeId[] {
  const { replicas, memberships, messages } = recording;
  if (memberships.spans.length === 0) return replicas;
  const senders = messages.from.values.subarray(0, messages.count);
  const sendsToPeer = (nodeIndex: number): boolean =>
    senders.some((sender, row) => sender === nodeIndex && (messages.to.values[row] ?? 0) < replicas.length);
  return replicas.filter(
    (replica) =>
      recording.programKindOf(replica) !== undefined ||
      memberships.spans.some(({ from }) => memberships.has(replica, from)) ||
      sendsToPeer(recording.nodeIndexOf(replica)),
  );
}

/** Shows a replica's role and term immediately after an event. */
export function LaneLabel({
  recording,
  replica,
  event,
}: {
  readonly recording: Recording;
  readonly replica: TraceNodeId;
  readonly event: number;
}): JSX.Element {
  const at = event < 1 ? 0 : recording.event(event).at;
  const { role, term } = roleStateAfter(recording, replica, event);
  const kind = recording.programKindOf(replica);
  if (kind !== undefined) {
    let status = "";
    if (role === "dead") status = ", down";
    if (role === "paused") status = ", paused";
    return (
      <div class="share program">
        <div class="name">{replica}</div>
        <div class="part">{kind + status}</div>
      </div>
    );
  }
  // A leader that removes itself leads until that has committed.
  if (recording.memberships.has(replica, at) || role === "leader") {
    return <MemberLabel name={replica} role={roleOrLearner(recording, { replica, role, at })} term={term} />;
  }
  return (
    <div class="share spare">
      <div class="name">{replica}</div>
      <div class="part">not a member</div>
    </div>
  );
}

function LeaderTimeLabel({
  recording,
  replica,
}: {
  readonly recording: Recording;
  readonly replica: TraceNodeId;
}): JSX.Element {
  const { spans } = recording.lane(replica);
  const leaderMs = spans
    .filter(({ role }) => role === "leader")
    .reduce((sum, { from, to }) => sum + Math.min(to, recording.endMs) - from, 0);
  const isKnown = spans.some(({ role }) => role !== undefined);
  const share = isKnown && `leads ${Math.round((100 * leaderMs) / Math.max(1, recording.endMs))} % of the time`;
  const subtitle = recording.programKindOf(replica) ?? share;
  return (
    <div class="share">
      <div class="name">{replica}</div>
      {subtitle && <div class="part">{subtitle}</div>}
    </div>
  );
}
