// The plan of a run: a seed, a cluster size and the visitor's acts. Everything else follows from these.
import { type Decision, defaultDatabase, defaultSettings, type Scenario } from "../../src/lab/simulator/index.ts";
import { addedMembers, decisionsOf, formatAction, type UserAction } from "./user-actions.ts";

/** Everything that determines a run. */
export interface Plan {
  readonly seed: string;
  /** The initial number of members. */
  readonly size: number;
  readonly acts: readonly UserAction[];
  /** Whether a background client writes periodically, so that the cluster shows some activity. */
  readonly hasWriter?: boolean;
  /** A scenario file that was opened: its settings and decisions come first. */
  readonly opened?: Scenario;
  /** The name of the injected bug. See planted-bugs.ts. */
  readonly bug?: string;
  /** The bug that the visitor has switched off, and can switch on again. It has no effect on the run. */
  readonly disabledBug?: string;
}

export const SIZES = [3, 4, 5, 6, 7] as const;
export const DEFAULT_PLAN: Plan = { seed: "1", size: 5, acts: [], hasWriter: true };

/** Several clients are needed, because each runs one operation at a time and an operation may take 1.5 s. */
const CLIENTS = 5;

/** The background writer's values and schedule. Times are virtual ms. */
const VALUES = ["fig", "kiwi", "plum", "lime", "pear", "date"];
const WRITES = { from: 900, every: 450, until: 60_000 };
/** The background writer uses k0 and k1. The keys that the page suggests to the visitor come after them. */
export const WRITER_KEY_COUNT = 2;

/** All members of the run, the initial ones first. */
export function membersOf({ size, acts, opened }: Plan): readonly string[] {
  const first = opened?.settings.nodes ?? Array.from({ length: size }, (_, at) => `a${at + 1}`);
  return [...new Set([...first, ...addedMembers(acts)])];
}

/** Converts the plan to a scenario that ends after `untilMs`, for the worker and for `keelson replay`. */
export function scenarioFor(plan: Plan, untilMs: number): Scenario {
  const { seed, size, acts, opened, hasWriter = false } = plan;
  const nodes = membersOf(plan);
  const base = opened?.settings ?? {
    ...defaultSettings,
    voters: nodes.slice(0, size),
    // Slow enough to watch: a message takes 20 ms, and a disk write 4 ms.
    network: { ...defaultSettings.network, delayMs: 20 },
    process: { ...defaultSettings.process, syncMs: 4 },
    clients: { ...defaultSettings.clients, count: hasWriter ? CLIENTS + 1 : CLIENTS },
    database: { ...defaultDatabase, watchers: 1 },
  };
  const settings = { ...base, nodes, safetyMs: untilMs };
  const decisions: readonly Decision[] = [
    ...(opened?.decisions ?? []),
    ...(hasWriter ? backgroundWrites(nodes.slice(0, size)) : []),
    ...decisionsOf(acts, { members: nodes, clients: hasWriter ? CLIENTS : settings.clients.count }),
  ];
  return { seed, settings, liveness: false, decisions };
}

/** A key that is equal for plans of the same run. */
export function planKey({ seed, size, acts, hasWriter, opened, bug }: Plan): string {
  return [
    seed,
    size,
    hasWriter === true,
    bug,
    opened === undefined ? "" : JSON.stringify(opened.decisions),
    ...acts.map(formatAction),
  ].join();
}

/** The background writer uses the members in rotation. */
function backgroundWrites(members: readonly string[]): readonly Decision[] {
  const count = Math.floor((WRITES.until - WRITES.from) / WRITES.every);
  return Array.from({ length: count }, (_, index): Decision => {
    const request = {
      kind: "put",
      key: index % WRITER_KEY_COUNT,
      value: VALUES[index % VALUES.length] ?? "fig",
    } as const;
    const node = members[index % members.length] ?? "a1";
    return { type: "operation", at: WRITES.from + index * WRITES.every, client: `c${CLIENTS + 1}`, node, request };
  });
}
