// The view's state in the URL fragment, so that a copied link shows the same view.
import { useLayoutEffect } from "preact/hooks";
import type { Question, Recording } from "../../src/lab/explain/index.ts";
import type { TimeRange } from "../shared/timeline/time-scale.ts";

export interface Link {
  readonly range?: TimeRange;
  readonly event?: number;
  readonly question?: Question;
  readonly member?: string;
}

/** Parses `#event=11673&from=8130&to=8206&member=n3`. `unrecognizedParts` lists what this ignores. */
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
  };
}

/** Returns the parts of a fragment that are invalid, or that name something that the run does not have. */
export function unrecognizedParts(hash: string, { eventCount, replicas, endMs }: Recording): readonly string[] {
  const { event, range, member } = readLink(hash);
  const used = [
    ...(event !== undefined && event <= eventCount ? ["event"] : []),
    ...(range !== undefined && range.from <= endMs ? ["from", "to"] : []),
    ...(member !== undefined && replicas.includes(member) ? ["member"] : []),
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
export function writeLink({ range, event, member }: Link): void {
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
    const hash = params.size === 0 ? "" : `#${params}`;
    if (hash !== location.hash) history.replaceState(null, "", `${location.pathname}${location.search}${hash}`);
  }, WAIT_MS);
}
