// A member's health, with etcd's endpoints: /health for load balancers and etcdctl, /livez and /readyz for Kubernetes.

import { messageOf } from "../../base/index.ts";
import { linearizeStore, type Member } from "../../db/api/index.ts";
import type { AlarmType } from "../../db/replica/index.ts";

/** The part of a member that the checks use. */
export type CheckedMember = Pick<
  Member,
  "memberId" | "leader" | "isLearner" | "isCatchingUp" | "awaitCatchUp" | "linearize"
> & {
  readonly alarms: Pick<Member["alarms"], "list">;
  readonly disk: Pick<Member["disk"], "trouble">;
  /** See ReplicatedMember.isPublishing. */
  readonly isPublishing: boolean;
  /** See ReplicatedMember.isSuspect and ReplicatedMember.conflict. */
  readonly isSuspect?: boolean;
  conflict?(): Promise<string | undefined>;
};

/** A member that is still starting: alive, but not ready. */
export interface StartingMember {
  /** One line: "the member is starting: …". */
  readonly startupReason: string;
}

export function isStarting(member: object): member is StartingMember {
  return "startupReason" in member;
}

/** An HTTP response. */
export interface HttpAnswer {
  readonly status: number;
  readonly type: "application/json" | "text/plain; charset=utf-8";
  readonly body: string;
}

const ALARM_NAMES: Readonly<Record<AlarmType, string>> = { nospace: "NOSPACE", corrupt: "CORRUPT" };

/** GET /health: `exclude=NOSPACE` ignores an alarm, `serializable=true` checks only this member, not the cluster. */
export async function health(member: CheckedMember | StartingMember, query: URLSearchParams): Promise<HttpAnswer> {
  const reason = await unhealthyReason(member, query);
  const body = JSON.stringify({ health: reason === undefined ? "true" : "false", reason: reason ?? "" });
  return reason === undefined
    ? { status: 200, type: "application/json", body }
    : { status: 503, type: "text/plain; charset=utf-8", body: `${body}\n` };
}

async function unhealthyReason(
  member: CheckedMember | StartingMember,
  query: URLSearchParams,
): Promise<string | undefined> {
  const isLivenessOnly = query.get("serializable") === "true"; // the liveness probe of etcd before /livez
  if (isStarting(member)) return isLivenessOnly ? undefined : member.startupReason;
  const excluded = query.getAll("exclude");
  const alarm = member.alarms.list().find(({ type }) => !excluded.includes(ALARM_NAMES[type]));
  if (alarm !== undefined) return `ALARM ${ALARM_NAMES[alarm.type]}`;
  if (isLivenessOnly) return undefined;
  if (member.leader === 0n) return "RAFT NO LEADER";
  const failure = await rejectionMessage(readLinearizably(member));
  return failure === undefined ? undefined : `RANGE ERROR:${failure}`;
}

type Check = (member: CheckedMember) => Promise<string | undefined> | string | undefined;

/** Each check returns the reason for its failure, or undefined if it passes. */
const CHECKS = {
  data_corruption: ({ alarms, isSuspect = true }) =>
    isSuspect && alarms.list().some(({ type }) => type === "corrupt") ? "alarm activated: CORRUPT" : undefined,
  serializable_read: () => undefined, // any response proves that the member serves local reads
  linearizable_read: (member) => rejectionMessage(readLinearizably(member)),
  non_learner: (member) => (member.isLearner ? "not supported for learner" : undefined),
} as const satisfies Readonly<Record<string, Check>>;

type CheckName = keyof typeof CHECKS;

/** The checks of each path. Each check also has a path of its own below it. */
const PROBES: Readonly<Record<string, readonly CheckName[]>> = {
  "/livez": ["serializable_read"],
  "/readyz": ["data_corruption", "serializable_read", "linearizable_read", "non_learner"],
};

/** /livez, /readyz and the paths of their checks. */
export const PROBE_PATHS: readonly string[] = Object.entries(PROBES).flatMap(([root, checks]) => [
  root,
  ...checks.map((check) => `${root}/${check}`),
]);

/** The result of a check. `type` is the path, without its slash. */
export type CheckReport = (check: {
  readonly type: string;
  readonly name: string;
  readonly isHealthy: boolean;
}) => void;

/**
 * Serves GET /livez, /readyz and the paths of their individual checks. `verbose` lists the checks, and `exclude=CHECK`
 * skips one. Returns undefined for an unknown path.
 */
export async function probe(
  member: CheckedMember | StartingMember,
  { path, query, report }: { readonly path: string; readonly query: URLSearchParams; readonly report?: CheckReport },
): Promise<HttpAnswer | undefined> {
  const [, root = "", only] = /^(\/livez|\/readyz)(?:\/([a-z_]+))?$/.exec(path) ?? [];
  const all = PROBES[root];
  if (all === undefined) return undefined;
  const requestedChecks = only === undefined ? all : all.filter((name) => name === only);
  if (requestedChecks.length === 0) return undefined;
  const excluded = query.getAll("exclude");
  const results = await Promise.all(
    requestedChecks
      .filter((name) => !excluded.includes(name))
      .map(async (name) => ({ name, failure: await check(member, { root, name }) })),
  );
  for (const { name, failure } of results) report?.({ type: root.slice(1), name, isHealthy: failure === undefined });
  const lines = results.map(({ name, failure }) =>
    failure === undefined ? `[+]${name} ok` : `[-]${name} failed: ${failure}`,
  );
  const type = "text/plain; charset=utf-8";
  if (results.some(({ failure }) => failure !== undefined)) return { status: 503, type, body: `${lines.join("\n")}\n` };
  return { status: 200, type, body: query.has("verbose") ? `${[...lines, "ok"].join("\n")}\n` : "ok\n" };
}

function check(
  member: CheckedMember | StartingMember,
  { root, name }: { readonly root: string; readonly name: CheckName },
): ReturnType<Check> {
  if (!isStarting(member)) return (CHECKS[name] as Check)(member);
  const isRead = name === "serializable_read" || name === "linearizable_read";
  return root === "/readyz" && isRead ? member.startupReason : undefined;
}

/**
 * Rejects if a linearizable read would fail, if the member has not published its client URLs, or if it is in conflict
 * with another cluster.
 */
async function readLinearizably(member: CheckedMember): Promise<void> {
  if (member.disk.trouble !== undefined) throw new Error(member.disk.trouble.reason);
  await linearizeStore(member);
  await member.awaitCatchUp();
  if (member.isCatchingUp) throw new Error("the member has not caught up with the cluster yet");
  if (member.isPublishing) throw new Error("the member has not published its name and client URLs yet");
  const conflict = await member.conflict?.();
  if (conflict !== undefined) throw new Error(conflict);
}

async function rejectionMessage(promise: Promise<unknown>): Promise<string | undefined> {
  try {
    await promise;
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}
