// Roles and terms inferred from messages: appends come from a leader, vote requests from a candidate.
import type { TraceRole } from "../../trace/index.ts";
import { Lane } from "./lanes.ts";
import { isAppend, isVoteRequest, type RecordedPeerMessage } from "./peer-messages.ts";

/** Evidence of a replica's role or term. */
interface Sign {
  readonly event: number;
  readonly at: number;
  readonly replica: string;
  readonly role?: TraceRole | "resumed" | undefined;
  readonly term?: number | undefined;
}

const LIFE = { kill: "dead", crash: "dead", pause: "paused", resume: "resumed", restart: "follower" } as const;

export type LifeEvent = Pick<Sign, "event" | "at" | "replica"> & { readonly type: keyof typeof LIFE };

/** A change shows with the replica's next message, so a span may begin later than the role did. */
export function inferLanes(
  replicas: readonly string[],
  peers: readonly RecordedPeerMessage[],
  lifeEvents: readonly LifeEvent[],
): ReadonlyMap<string, Lane> {
  // In an unreadable dialect only the `leader` field is left. It is useless if the first candidate already names itself.
  const [first] = peers;
  const isUnread = peers.every(({ kind }) => kind === "other") && first?.fields.get("leader") !== first?.from;
  const signOf = isUnread ? signInEnvelope : signInMeaning;
  const signs: Sign[] = [
    ...peers.map((message) => ({ ...signOf(message), event: message.event, at: message.at, replica: message.from })),
    ...lifeEvents.map(({ event, at, replica, type }) => ({ event, at, replica, role: LIFE[type] })),
  ];
  const lanes = new Map(replicas.map((replica) => [replica, new Lane()]));
  for (const lane of lanes.values()) lane.set({ event: 1, at: 0, role: "follower", term: undefined });
  // An append without a term belongs to the last term that its sender claimed, whatever it has voted for since.
  const claimed = new Map<string, number | undefined>();
  for (const { event, at, replica, role, term } of signs.toSorted((one, other) => one.event - other.event)) {
    const lane = lanes.get(replica);
    const last = lane?.spans.at(-1);
    if (lane === undefined || last === undefined) continue;
    // What a paused replica sent just before may be recorded after the pause; it stays paused.
    if (last.role === "paused" && role !== "resumed" && role !== "dead") continue;
    if (role === "resumed" && last.role !== "paused") continue;
    const isNewTerm = (term ?? -1) > (last.term ?? Number.POSITIVE_INFINITY);
    const kept = role === "resumed" ? lane.spans.at(-2)?.role : isNewTerm ? "follower" : last.role;
    const isClaim = role === "leader" || role === "candidate";
    if (role === "dead" || role === "candidate" || (isClaim && term !== undefined)) claimed.set(replica, term);
    const known = isClaim || last.role === "dead" ? claimed.get(replica) : last.term;
    lane.set({ event, at, role: role === undefined || role === "resumed" ? kept : role, term: term ?? known });
  }
  return lanes;
}

function signInEnvelope({ fields, from }: RecordedPeerMessage): Pick<Sign, "role"> {
  return { role: fields.get("leader") === from ? "leader" : "follower" };
}

/** A refusal may repeat the term of its request, and a pre-vote carries a term that no replica has entered. */
function signInMeaning(message: RecordedPeerMessage): Pick<Sign, "role" | "term"> {
  const { kind, isYes, term, request, to, fields } = message;
  // A request that a follower forwards to its leader may be named like an append.
  if (isAppend(message)) return fields.get("leader") === to ? {} : { role: "leader", term };
  if (isVoteRequest(message)) return { role: "candidate", term };
  if (kind !== "vote" && kind !== "append") return {};
  const follows = isYes === true || (kind === "append" && fields.get("leader") === to);
  if (follows) return { role: "follower", term: term ?? (isYes === true ? request?.term : undefined) };
  return { term: term === request?.term ? undefined : term };
}
