// The view's state in the URL fragment, so that a copied link shows the same view.
import { useLayoutEffect } from "preact/hooks";
import type { Question, Recording } from "../../src/lab/explain/index.ts";
import type { TimeRange } from "../shared/timeline/time-scale.ts";

export interface Link {
  /** The visible time range, or undefined for the whole run. */
  readonly range?: TimeRange;
  /** The cursor: right after this event. */
  readonly event?: number;
  /** What to explain instead of the cursor's event. "diagnosis" keeps the diagnosis beside the timeline. */
  readonly why?: Question | "diagnosis" | undefined;
  readonly member?: string;
}

/** Parses `#event=11673&from=8130&to=8206&member=n3&why=operation.66`. `unrecognizedParts` lists what this ignores. */
export function readLink(hash: string): Link {
  const params = new URLSearchParams(hash.slice(1));
  const number = (name: string): number | undefined => {
    const value = Number(params.get(name) ?? Number.NaN);
    return Number.isFinite(value) && value >= 0 ? value : undefined;
  };
  const [event, from, to, member] = [number("event"), number("from"), number("to"), params.get("member")];
  return {
    ...(event !== undefined && event >= 1 && { event: Math.round(event) }),
    ...(from !== undefined && to !== undefined && from < to && { range: { from, to } }),
    ...(member !== null && { member }),
    why: parseWhy(params.get("why") ?? ""),
  };
}

/** The forms are `diagnosis`, `operation.NUMBER`, `event.EVENT`, `role.EVENT.MEMBER` and `entry.EVENT.INDEX.MEMBER`. */
function parseWhy(text: string): Link["why"] {
  const [, kind, digits, rest = ""] = /^(\w+)\.(\d+)(?:\.(.+))?$/.exec(text) ?? [];
  const [, index, replica] = /^(\d+)\.(.+)$/.exec(rest) ?? [];
  const event = Number(digits);
  if (kind === "operation") return { kind, operation: Number(digits) };
  if (kind === "event") return { kind, event };
  if (kind === "role") return { kind, event, replica: rest };
  if (kind === "entry" && replica !== undefined) return { kind, event, index: Number(index), replica };
  return text === "diagnosis" ? text : undefined;
}

function formatWhy(why: Question | "diagnosis"): string {
  if (why === "diagnosis") return why;
  if (why.kind === "operation") return `operation.${why.operation}`;
  const index = why.kind === "entry" ? [why.index] : [];
  return [why.kind, why.event, ...index, ...(why.kind === "event" ? [] : [why.replica])].join(".");
}

/** Returns `why` if the run has what it names. */
export function knownWhy(why: Link["why"], { operations, eventCount, replicas }: Recording): Link["why"] {
  if (typeof why !== "object") return why;
  if (why.kind === "operation") return operations.of(why.operation) && why;
  const hasEvent = why.event >= 1 && why.event <= eventCount;
  return hasEvent && (why.kind === "event" || replicas.includes(why.replica)) ? why : undefined;
}

/** Returns the parts of a fragment that are invalid, or that name something that the run does not have. */
export function unrecognizedParts(hash: string, recording: Recording): readonly string[] {
  const { eventCount, replicas, endMs } = recording;
  const { event, range, member, why } = readLink(hash);
  const used = [
    ...(event !== undefined && event <= eventCount ? ["event"] : []),
    ...(range !== undefined && range.from <= endMs ? ["from", "to"] : []),
    ...(member !== undefined && replicas.includes(member) ? ["member"] : []),
    ...(knownWhy(why, recording) === undefined ? [] : ["why"]),
  ];
  return [...new URLSearchParams(hash.slice(1))].filter(([name]) => !used.includes(name)).map((part) => part.join("="));
}

/** Calls `onChange` when the user enters another fragment. The page's own updates of the URL don't count. */
export function useEnteredLink(onChange: () => void): void {
  useLayoutEffect(() => {
    addEventListener("hashchange", onChange);
    return () => removeEventListener("hashchange", onChange);
  }, []);
}

const WAIT_MS = 300;
let pending: ReturnType<typeof setTimeout> | undefined;

/** Browsers rate-limit changes of the URL, so it is updated when the user pauses. */
export function writeLink({ range, event, member, why }: Link): void {
  clearTimeout(pending);
  const replaced = location.hash;
  pending = setTimeout(() => {
    // The user has entered a link whose event has not been handled yet.
    if (location.hash !== replaced) return;
    const params = new URLSearchParams();
    if (event !== undefined) params.set("event", String(event));
    if (range !== undefined) {
      params.set("from", String(Math.max(0, Math.round(range.from * 100) / 100)));
      params.set("to", String(Math.round(range.to * 100) / 100));
    }
    if (member !== undefined) params.set("member", member);
    if (why !== undefined) params.set("why", formatWhy(why));
    const hash = params.size === 0 ? "" : `#${params}`;
    if (hash !== location.hash) history.replaceState(null, "", `${location.pathname}${location.search}${hash}`);
  }, WAIT_MS);
}
