// Checks the explanations of course runs and steps. Their replicas report no state, so the facts are the trace's raw
// events. The statements about a replica's internal state are checked in test/course/planted.
import assert from "node:assert/strict";
import { diagnose, headline, narrate, notableMoments, plainText, why } from "../../../../src/lab/explain/index.ts";
import type { TraceEvent } from "../../../../src/lab/trace/index.ts";
import { recordingOf } from "../recordings.ts";
import { namesIn, shown } from "./claims.ts";

/** The trace up to the event with which a text is shown. */
class Past {
  readonly events: readonly TraceEvent[];
  /** The role that the page draws for a replica after an event. */
  readonly drawnRole: (id: string, event?: number) => string | undefined;

  constructor(events: readonly TraceEvent[], drawnRole: Past["drawnRole"]) {
    this.events = events;
    this.drawnRole = drawnRole;
  }

  get at(): number {
    return this.events.at(-1)?.at ?? 0;
  }

  /** Whether a replica can exchange messages with at most one other of the five. */
  isCutOff(id: string, time = shown(this.at)): boolean {
    const isChange = ({ type, at }: TraceEvent) =>
      ["partition", "heal"].includes(type) && Number(shown(at)) <= Number(time);
    const last = this.events.findLast(isChange);
    if (last?.type !== "partition") return false;
    const isLinked = (other: string) =>
      !last.oneWay?.some(({ from, to }) => [from, to].sort().join() === [id, other].sort().join());
    return (last.groups.find((group) => group.includes(id)) ?? []).filter(isLinked).length < 3;
  }

  has(type: TraceEvent["type"], id: string, time?: string): boolean {
    return this.events.some(
      (each) =>
        each.type === type && "replica" in each && each.replica === id && (time ?? shown(each.at)) === shown(each.at),
    );
  }

  get puts(): readonly Extract<TraceEvent, { type: "client-invoke" }>[] {
    return this.events.filter((each) => each.type === "client-invoke").filter(({ name }) => name === "put");
  }
}

const IDS = String.raw`(\d{4}(?:(?:, | and )\d{4})*)`;
const TIME = String.raw`(\d+\.\d{3}) s`;

/** Each pattern is searched for in every text. */
export const COURSE_CLAIMS: Readonly<Record<string, readonly [string, (past: Past, ...groups: string[]) => boolean]>> =
  {
    "cut off": [
      `${IDS}(?:, which acted as the leader,)? (?:is|are|was|were|ha(?:s|ve) been) cut off(?: (?:at|since) ${TIME})?`,
      (past, list, time) => namesIn(list).every((id) => past.isCutOff(id, time || undefined)),
    ],
    killed: [
      `${IDS} (?:was|were) killed(?: at ${TIME})?`,
      (past, list, time) => namesIn(list).every((id) => past.has("kill", id, time || undefined)),
    ],
    crashed: [
      `${IDS}, which acted as the leader,.* crashed at ${TIME}`,
      (past, id, time) => past.has("kill", id, time),
    ],
    healed: [
      "The network was healed",
      (past) => past.events.findLast(({ type }) => /partition|heal/.test(type))?.type === "heal",
    ],
    "puts sent": [
      String.raw`[Cc]lients (?:sent|kept sending) (\d*) ?puts?`,
      (past, total) => past.puts.length >= Math.max(1, Number(total)),
    ],
    leads: [`${IDS} acts as the leader`, (past, id) => past.drawnRole(id) === "leader"],
    "no leader": [
      "No (?:member acts as the leader|leader for)",
      (past) => ["0000", "0001", "0002", "0003", "0004"].every((id) => past.drawnRole(id) !== "leader"),
    ],
    "led until": [
      `${IDS} acted as the leader until ${TIME}`,
      (past, id, time) => {
        const endsAfter = (event: number) =>
          past.drawnRole(id, event) === "leader" && past.drawnRole(id, event + 1) !== "leader";
        return past.events.some(({ at }, before) => shown(at) === time && endsAfter(before));
      },
    ],
  };

const PATTERNS = Object.entries(COURSE_CLAIMS).map(([claim, [source, holds]]) => ({
  claim,
  pattern: new RegExp(source, "g"),
  holds,
}));

/** The number of evenly spaced moments at which the headline is checked. */
const MOMENTS = 20;

/** Asserts the claims in the texts of a run, and adds their names to `checked`. */
export function checkCourseRun(name: string, events: readonly TraceEvent[], checked: Set<string>): void {
  const recording = recordingOf(events);
  const { causes } = diagnose(recording);
  const moments = Array.from({ length: MOMENTS }, (_, index) => Math.ceil(((index + 1) * events.length) / MOMENTS));
  const lines = [
    ...narrate(recording, { from: 1, to: events.length }),
    ...notableMoments(recording),
    ...causes.flatMap(({ steps }) => steps),
    ...events.flatMap((each, index) => (each.type === "annotation" ? { event: index + 1, text: [each.text] } : [])),
    ...moments.flatMap((event) => {
      const { title, detail = [] } = headline(recording, event);
      const steps = recording.replicas.flatMap(
        (replica) => why(recording, { kind: "role", replica, event })?.steps ?? [],
      );
      return [title, detail, ...steps.map(({ text }) => text)].map((text) => ({ event, text }));
    }),
  ];
  for (const { event, text } of lines) {
    for (const { claim, pattern, holds } of PATTERNS) {
      for (const [, ...groups] of plainText(text).matchAll(pattern)) {
        const past = new Past(
          events.slice(0, event),
          (id, last = event) => recording.lane(id).spans.findLast((span) => span.event <= last)?.role,
        );
        const words = groups.map((group) => group ?? "");
        assert.ok(holds(past, ...words), `${name}, event ${event}: "${plainText(text)}" is false (${claim})`);
        checked.add(claim);
      }
    }
  }
}
