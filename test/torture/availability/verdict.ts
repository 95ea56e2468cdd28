// Decides which client failures violate the failure table in docs/guarantees.md.

export type ClientName = "etcdctl" | "keelson";

/** Times are those of `performance.now()`. */
export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A call that failed, or a watch or lease that broke. */
export interface Failure {
  readonly client: ClientName;
  readonly activity: "put" | "get" | "watch" | "lease";
  readonly message: string;
  /** When the call was in flight. Undefined for watches and leases, which must survive a failover. */
  readonly period?: Period;
}

/** A period in which the documentation allows calls to fail with a matching error. */
export interface Allowance extends Period {
  readonly error: RegExp;
}

export const MISSED_EVENT = "missed or repeated an event";

export interface Verdict {
  /** Calls that failed during a failover or an alarm. */
  readonly allowed: readonly Failure[];
  /** Failures of etcdctl in a case in which it also fails against etcd. */
  readonly asOnEtcd: readonly Failure[];
  readonly violations: readonly Failure[];
}

/** `etcdctlMayFail` is the duration of a fault in which etcdctl also fails against etcd. */
export function classify(
  failures: readonly Failure[],
  { allowances, etcdctlMayFail }: { allowances: readonly Allowance[]; etcdctlMayFail: Period | undefined },
): Verdict {
  const {
    allowed = [],
    asOnEtcd = [],
    violations = [],
  } = Object.groupBy(failures, (failure): keyof Verdict => {
    if (allowances.some((allowance) => covers(allowance, failure))) return "allowed";
    if (failure.message === MISSED_EVENT) return "violations";
    if (failure.client !== "etcdctl" || etcdctlMayFail === undefined) return "violations";
    return failure.period === undefined || overlap(failure.period, etcdctlMayFail) ? "asOnEtcd" : "violations";
  });
  return { allowed, asOnEtcd, violations };
}

function covers(allowance: Allowance, { period, message }: Failure): boolean {
  return period !== undefined && overlap(period, allowance) && allowance.error.test(message);
}

function overlap(one: Period, other: Period): boolean {
  return one.fromMs <= other.toMs && other.fromMs <= one.toMs;
}

/** Returns one line for each distinct failure, with its count. */
export function describeFailures(failures: readonly Failure[]): readonly string[] {
  const groups = Map.groupBy(failures, ({ client, activity, message }) => `${client} ${activity}: ${message}`);
  return [...groups].map(([text, group]) => `${group.length} × ${text}`);
}
